# A sweep in four parallel jobs. GitLab tells each job its part. No job compiles: build the image once with
# release.Dockerfile, push it to your registry, and put its name here.
# The drill needs `slo` in its [sweep]: the limits of [expect] do not fail a sweep. A sweep of the node-timeout also
# needs [weather], or it exits with 103.
stages: [sweep, merge]

sweep:
  stage: sweep
  image: redrill:latest
  parallel: 4
  script:
    # 100, 102 and 103 are verdicts, which the merge repeats. Any other code is a failure of this part.
    - redrill sweep mine.toml --out "part-$CI_NODE_INDEX" || case $? in 100|102|103) ;; *) exit 1 ;; esac
    # An interrupted sweep does not write this file.
    - test -f "part-$CI_NODE_INDEX/sweep.json"
  artifacts:
    paths: ["part-*"]

merge:
  stage: merge
  image: redrill:latest
  script:
    - redrill merge part-* --out all
  artifacts:
    when: always
    paths: [all]
