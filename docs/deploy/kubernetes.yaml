# Runs a hunt in eight pods for an hour each. The image contains the redrill command (see release.Dockerfile), and
# the volume is shared by all pods. At the end, merge the parts:
#
#   redrill merge /results/part-* --out /results/all
apiVersion: batch/v1
kind: Job
metadata:
  name: redrill-hunt
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 1
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: redrill
          image: redrill:latest
          env:
            - name: REDRILL_SHARDS # the number of completions; Kubernetes sets JOB_COMPLETION_INDEX
              value: "8"
          command: ["sh", "-c"]
          args:
            # 102 means that something was found. The merge reports it; any other code is a failure of this part.
            - |
              redrill hunt --for 1h --out /results/part-$JOB_COMPLETION_INDEX \
                --regressions /results/part-$JOB_COMPLETION_INDEX/regressions.toml
              code=$?; [ $code -eq 0 ] || [ $code -eq 102 ]
          resources:
            requests: { cpu: "2", memory: 2Gi }
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: redrill-results }
