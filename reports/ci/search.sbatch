#!/bin/bash
# Slurm: a search as an array of 8 shards, each continuing from its own corpus. All nodes must share the working
# directory. Run this file with bash. It then submits the array, and a job that merges the shards and fails if one has a
# finding or is lost. The results are in the directory search-JOB. To run it every night from cron:
#
#   0 1 * * *  cd /shared/locklab && bash search.sbatch
#
# If you raise SEARCH_TIME, raise --time as well; it includes an hour for shrinking findings.
#SBATCH --job-name=locklab-search
#SBATCH --array=1-8
#SBATCH --cpus-per-task=8
#SBATCH --mem=10G
#SBATCH --time=07:00:00
set -eu
if [ -z "${SLURM_ARRAY_TASK_ID:-}" ]; then
    job=$(sbatch --parsable "$0")
    job=${job%%;*}
    out=search-$job
    exec sbatch --job-name=locklab-merge --dependency="afterany:$job" --time=00:10:00 --wrap \
        "locklab merge $out/search-*.json --expect 8 -o $out/search.json --html $out/search.html --junit $out/junit.xml"
fi
part=$SLURM_ARRAY_TASK_ID
out=search-$SLURM_ARRAY_JOB_ID
# Each job and each shard needs its own seed range, or they would all generate the same scenarios.
first=$(((SLURM_ARRAY_JOB_ID * 100 + part) * 100000000))
exec locklab search --time "${SEARCH_TIME:-6h}" --jobs "${SLURM_CPUS_PER_TASK:-1}" \
    --first-seed "$first" --corpus "corpus-$part" --out "$out/findings-$part" --json "$out/search-$part.json"
