# Kubernetes 1.29 or later (for `backoffLimitPerIndex`).
# Runs a nightly search in 8 shards, each continuing from its own corpus. Build the image from `Containerfile`.
# `locklab-search` is a volume that all pods can write to. Each finding is a directory in it: `locklab replay DIR`.
# To merge the results, run this in any pod with that volume:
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
      # A finding gives exit code 1, and a retry would not change that.
      backoffLimitPerIndex: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: part
              image: registry.example/locklab:0.2.0
              command: [sh, -c]
              args:
                - |
                  # Each night and each shard needs its own seed range, or they would all generate
                  # the same scenarios.
                  part=$JOB_COMPLETION_INDEX
                  night=$(($(date +%s) / 86400))
                  first=$(((night * 1000 + part) * 100000000))
                  exec locklab search --time 6h --quiet --first-seed $first --corpus /search/corpus-$part \
                      --out /search/findings-$part --json /search/search-$part.json
              volumeMounts: [{ name: search, mountPath: /search }]
          volumes:
            - name: search
              persistentVolumeClaim: { claimName: locklab-search }
