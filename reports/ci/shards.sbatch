#!/bin/bash
# Slurm: a comparison of 1,000 seeds as an array of 8 shards, and a job that merges them:
#
#   parts=$(sbatch --parsable shards.sbatch)
#   sbatch --dependency=afterok:$parts --mem=4G --wrap 'locklab merge part-*.json -o report.json --junit junit.xml'
#
# To repeat a failed shard, give its number: sbatch --array=7 shards.sbatch
# To test new seeds: sbatch shards.sbatch --first-seed 1001
# To try it: SEEDS=40 sbatch shards.sbatch ttl --scenario calm
# Adjust --time, and --mem of both jobs, to the number of seeds.
#SBATCH --job-name=locklab
#SBATCH --array=1-8
#SBATCH --cpus-per-task=8
#SBATCH --mem=4G
#SBATCH --time=02:00:00
part=$SLURM_ARRAY_TASK_ID
RAYON_NUM_THREADS=${SLURM_CPUS_PER_TASK:-1} \
    exec locklab compare --seeds "${SEEDS:-1000}" --shard "$part/8" --json "part-$part.json" "$@"
