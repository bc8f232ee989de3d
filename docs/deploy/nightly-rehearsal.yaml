# Rehearses the Redis Cluster of this namespace every night. The job fails if a limit is missed, and its log has the plan.
# Change the namespace, the Service, the Secret and the images. release.Dockerfile builds the one of redrill.
apiVersion: batch/v1
kind: CronJob
metadata: { name: redrill-rehearsal, namespace: default }
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        spec:
          serviceAccountName: redrill
          restartPolicy: Never
          initContainers:
            - name: kubectl
              image: kubectl:latest # any image with kubectl and a shell
              command: ["sh", "-c", "kubectl get pods,statefulsets,configmaps,pvc,pv,pdb,nodes -o json > /rehearsal/pods.json"]
              volumeMounts: [{ name: work, mountPath: /rehearsal }]
          containers:
            - name: redrill
              image: redrill:latest
              workingDir: /rehearsal
              command: ["redrill", "rehearse", "redis:6379", "--kubernetes", "pods.json", "--expect", "outage<30s,loss<=20s"]
              env:
                - name: REDISCLI_AUTH
                  valueFrom: { secretKeyRef: { name: redis, key: password } }
              resources:
                requests: { cpu: "1", memory: 1Gi }
              volumeMounts: [{ name: work, mountPath: /rehearsal }]
          volumes: [{ name: work, emptyDir: {} }]
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: redrill, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: redrill, namespace: default }
rules:
  - { apiGroups: [""], resources: [pods, configmaps, persistentvolumeclaims], verbs: [list] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: redrill, namespace: default }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: redrill }
subjects: [{ kind: ServiceAccount, name: redrill, namespace: default }]
---
# For zones, hosts without a pod, and where a volume can go. Without this right, remove `,pv` and `,nodes` above.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: redrill-nodes }
rules:
  - { apiGroups: [""], resources: [nodes, persistentvolumes], verbs: [list] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: redrill-nodes }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: redrill-nodes }
subjects: [{ kind: ServiceAccount, name: redrill, namespace: default }]
