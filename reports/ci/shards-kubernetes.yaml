# Kubernetes 1.29 or later (for `backoffLimitPerIndex`).
# Runs a comparison of 1,000 seeds as an Indexed Job of 8 shards. Kubernetes retries a failed pod
# with the same index. Build the image from `Containerfile`. `locklab-parts` is a volume of at least 2 GiB
# that all pods can write to. When the Job is complete, merge from a pod with that volume and 4 GiB of memory:
#
#   locklab merge /parts/1/part-*.json -o /parts/1/report.json --junit /parts/1/junit.xml
#
# The directory is named after FIRST_SEED. To test new seeds, add 1000 to it.
apiVersion: batch/v1
kind: Job
metadata: { name: locklab-compare }
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 3
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: part
          image: registry.example/locklab:0.3.0
          env: [{ name: FIRST_SEED, value: "1" }]
          command: [sh, -c]
          args:
            - |
              part=$((JOB_COMPLETION_INDEX + 1))
              exec locklab compare --seeds 1000 --first-seed "$FIRST_SEED" --shard "$part/8" --jobs 2 \
                  --json "/parts/$FIRST_SEED/part-$part.json"
          resources:
            requests: { cpu: "2", memory: 2Gi }
            limits: { memory: 2Gi }
          volumeMounts: [{ name: parts, mountPath: /parts }]
      volumes:
        - name: parts
          persistentVolumeClaim: { claimName: locklab-parts }
