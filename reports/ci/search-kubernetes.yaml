# Kubernetes 1.29 or later (for `backoffLimitPerIndex`).
# Runs a nightly search in 8 shards, each continuing from its own corpus. Build the image from `Containerfile`.
# `locklab-search` is a volume that all pods can write to. Each finding is a directory in it: `locklab replay DIR`.
# Each night has its own directory, such as /search/2027-01-31. The second CronJob merges its shards, and fails if one
# has a finding or is lost. Both must start on the same date in UTC.
apiVersion: batch/v1
kind: CronJob
metadata: { name: locklab-search }
spec:
  schedule: "0 1 * * *"
  timeZone: Etc/UTC
  startingDeadlineSeconds: 1800
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: 8
      parallelism: 8
      backoffLimitPerIndex: 2
      # Eight hours, so that the search ends before the merge.
      activeDeadlineSeconds: 28800
      # A lost pod is retried. A retry would not change a verdict (1 or 3) or bad input (2).
      podFailurePolicy:
        rules:
          - action: FailIndex
            onExitCodes: { operator: In, values: [1, 2, 3] }
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: part
              image: registry.example/locklab:0.3.0
              command: [sh, -c]
              args:
                - |
                  # Each night and each shard needs its own seed range, or they would all generate
                  # the same scenarios.
                  part=$JOB_COMPLETION_INDEX
                  night=$(($(date +%s) / 86400))
                  first=$(((night * 1000 + part) * 100000000))
                  out=/search/$(date -u +%F)
                  exec locklab search --time 6h --jobs 2 --first-seed "$first" --corpus "/search/corpus-$part" \
                      --out "$out/findings-$part" --json "$out/search-$part.json"
              resources:
                requests: { cpu: "2", memory: 3Gi }
                limits: { memory: 3Gi }
              volumeMounts: [{ name: search, mountPath: /search }]
          volumes:
            - name: search
              persistentVolumeClaim: { claimName: locklab-search }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: locklab-search-merge }
spec:
  schedule: "0 10 * * *"
  timeZone: Etc/UTC
  jobTemplate:
    spec:
      backoffLimit: 2
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: { operator: In, values: [1, 2, 3] }
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: merge
              image: registry.example/locklab:0.3.0
              command: [sh, -c]
              args:
                - |
                  night=$(($(date +%s) / 86400))
                  out=/search/$(date -u +%F)
                  exec locklab merge "$out"/search-*.json --expect 8 --min-seed $((night * 1000 * 100000000)) \
                      -o "$out/search.json" --html "$out/search.html" --junit "$out/junit.xml"
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 256Mi }
              volumeMounts: [{ name: search, mountPath: /search }]
          volumes:
            - name: search
              persistentVolumeClaim: { claimName: locklab-search }
