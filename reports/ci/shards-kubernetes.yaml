# Kubernetes 1.29 or later (for `backoffLimitPerIndex`).
# Runs a large comparison as an Indexed Job of 16 shards. Kubernetes retries a failed pod
# with the same index. The image contains the `locklab` binary; `locklab-parts` is a volume
# that all pods can write to. When the Job is complete, merge from any pod with that volume:
#
#   locklab merge /parts/part-*.json -o /parts/report.json
apiVersion: batch/v1
kind: Job
metadata: { name: locklab-compare }
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 3
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: part
          image: registry.example/locklab:0.2.0
          command: [sh, -c]
          args:
            - |
              part=$((JOB_COMPLETION_INDEX + 1))
              exec locklab compare --seeds 10000 --shard $part/16 --quiet --json /parts/part-$part.json
          volumeMounts: [{ name: parts, mountPath: /parts }]
      volumes:
        - name: parts
          persistentVolumeClaim: { claimName: locklab-parts }
