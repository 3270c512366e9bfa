#!/bin/bash
# Slurm: a search as an array of 8 shards, each continuing from its own corpus. All nodes must share the working
# directory. To run it every night from cron (`--chdir` does not apply to the path of the script):
#
#   0 1 * * *  sbatch --chdir /shared/locklab /shared/locklab/search.sbatch
#
# If you raise SEARCH_TIME, raise --time as well; it includes an hour for shrinking findings. To merge the results:
#
#   locklab merge search-*.json -o search.json --html search.html
#SBATCH --job-name=locklab-search
#SBATCH --array=1-8
#SBATCH --cpus-per-task=8
#SBATCH --time=07:00:00
part=$SLURM_ARRAY_TASK_ID
# Each night and each shard needs its own seed range, or they would all generate the same scenarios.
night=$(($(date +%s) / 86400))
first=$(((night * 1000 + part) * 100000000))
exec locklab search --time "${SEARCH_TIME:-6h}" --jobs "${SLURM_CPUS_PER_TASK:-1}" --quiet \
    --first-seed "$first" --corpus "corpus-$part" --out "findings-$part" --json "search-$part.json"
