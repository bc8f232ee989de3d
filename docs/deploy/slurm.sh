#!/usr/bin/env bash
# Runs a sweep on a Slurm cluster, in eight parts, and merges them when all have finished:
#
#   sbatch --array=1-8 slurm.sh mine.toml
#
# The first argument is the drill; further ones go to `redrill sweep`. The results are in FOLDER, which all machines
# must share. Unpack the archive of a release into a shared folder too, and add that to PATH before you call sbatch.
#SBATCH --job-name=redrill
#SBATCH --output=redrill-%A-%a.log
set -euo pipefail
folder=${FOLDER:-$PWD/redrill-out/job-$SLURM_ARRAY_JOB_ID}
part="$folder/part-$SLURM_ARRAY_TASK_ID"

# 100, 102 and 103 are verdicts. Any other code is a failure of redrill, or of its machine.
is_verdict() { (($1 == 100 || $1 == 102 || $1 == 103)); }

# redrill reads its part from Slurm. An interrupted sweep writes no sweep.json.
rm -f "$part/finished" "$part/sweep.json"
redrill sweep "$@" --jobs "${SLURM_CPUS_ON_NODE:-1}" --out "$part" || is_verdict $?
test -f "$part/sweep.json"
touch "$part/finished"

# The task that finishes last merges the parts.
finished=("$folder"/part-*/finished)
if ((${#finished[@]} == SLURM_ARRAY_TASK_COUNT)); then
  redrill merge "${finished[@]%/finished}" --out "$folder/all" || is_verdict $?
  test -f "$folder/all/sweep.json"
fi
