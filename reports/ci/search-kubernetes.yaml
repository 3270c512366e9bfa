# Kubernetes 1.29 or later (for `backoffLimitPerIndex`).
# Runs a search every night, in 8 parts, each going on from the plans that its former nights kept. The image is that of
# `Containerfile`; `locklab-search` is a volume that all pods can write to. Findings are folders in it: `locklab replay FOLDER`.
# What all parts looked at, as one page, from any pod with that volume:
#
#   locklab merge /search/search-*.json -o /search/search.json --html /search/search.html
apiVersion: batch/v1
kind: CronJob
metadata: { name: locklab-search }
spec:
  schedule: "0 1 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: 8
      parallelism: 8
      # A finding makes the exit code 1, and to search again would not take it away.
      backoffLimitPerIndex: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: part
              image: registry.example/locklab:0.1.0
              command: [sh, -c]
              args:
                - |
                  # Each night and each part begins at a number of its own, or all of them would draw the same plans.
                  part=$JOB_COMPLETION_INDEX
                  night=$(($(date +%s) / 86400))
                  first=$(((night * 1000 + part) * 100000000))
                  exec locklab search --time 6h --quiet --first-seed $first --corpus /search/corpus-$part \
                      --out /search/findings-$part --json /search/search-$part.json
              volumeMounts: [{ name: search, mountPath: /search }]
          volumes:
            - name: search
              persistentVolumeClaim: { claimName: locklab-search }
