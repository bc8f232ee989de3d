#!/usr/bin/env bash
# Installs Slurm on this Debian machine, runs slurm.sh with a small sweep, and compares the result with that of a
# single process. Needs root and the redrill command.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
export DEBIAN_FRONTEND=noninteractive
command -v sbatch >/dev/null || { apt-get update --quiet && apt-get install --quiet --yes slurm-wlm munge; }

# A cluster of one node, without accounting.
host=$(hostname -s)
mkdir -p /etc/slurm /var/spool/slurmctld /var/spool/slurmd /run/munge
cat >/etc/slurm/slurm.conf <<CONF
ClusterName=redrill
SlurmctldHost=$host(127.0.0.1)
SlurmUser=root
StateSaveLocation=/var/spool/slurmctld
SlurmdSpoolDir=/var/spool/slurmd
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
ReturnToService=2
NodeName=$host NodeAddr=127.0.0.1 CPUs=$(nproc) State=UNKNOWN
PartitionName=all Nodes=$host Default=YES State=UP
CONF
[ -s /etc/munge/munge.key ] || { dd if=/dev/urandom of=/etc/munge/munge.key bs=1024 count=1 status=none; }
chown -R munge: /etc/munge /run/munge && chmod 400 /etc/munge/munge.key
pgrep -x munged >/dev/null || runuser -u munge -- /usr/sbin/munged
pgrep -x slurmctld >/dev/null || slurmctld
pgrep -x slurmd >/dev/null || slurmd

work=$(mktemp -d)
cd "$work"
cat >mine.toml <<'DRILL'
duration = "10s"
[[step]]
at = "1s"
crash = "m1"
[sweep]
set = { "config.cluster-node-timeout" = "500,1000" }
seeds = 9
DRILL
FOLDER="$work/out" sbatch --wait --array=1-5:2 "$here/slurm.sh" mine.toml
redrill sweep mine.toml --shard 1/1 --out one >/dev/null || [[ $? =~ ^10[023]$ ]]
cmp one/sweep.json out/all/sweep.json
echo "The merged result of three tasks is the same as that of one process."
