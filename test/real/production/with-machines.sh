#!/usr/bin/env bash
# with-machines.sh FOLDER COMMAND... runs the command in a cgroup of its own, below the caller's.
# It expects new mount and cgroup namespaces, so its mounts are private, and change no option of the host's cgroups.
set -eu
export MACHINES_FOLDER=$1
mount -t tmpfs -o mode=755 machines "$MACHINES_FOLDER"
cgroups=$MACHINES_FOLDER/cgroups
mkdir "$cgroups"
mount -t cgroup2 cgroups "$cgroups"

# Cgroups are all that outlives a run. This also removes those of runs that were killed.
remove_unused() {
  for group in "$cgroups"/dkvs-machines-*; do
    if grep -qs 'populated 0' "$group/cgroup.events"; then find "$group" -depth -type d -delete; fi
  done
}

# The lock keeps other runs from removing the new cgroup before it has a process.
exec {lock}< "$cgroups"
flock "$lock"
remove_unused
MACHINES_CGROUP=$(mktemp -d "$cgroups/dkvs-machines-XXXXXX")
export MACHINES_CGROUP
(
  echo 0 > "$MACHINES_CGROUP/cgroup.procs"
  flock --unlock "$lock"
  exec setpriv --pdeathsig KILL "${@:2}" {lock}<&-
) &

finish() {
  echo 1 > "$MACHINES_CGROUP/cgroup.kill"
  while grep -qs 'populated 1' "$MACHINES_CGROUP/cgroup.events"; do sleep 0.1; done
  exec {lock}< "$cgroups"
  flock "$lock"
  remove_unused
}
exec {lock}<&-
trap 'finish 2> /dev/null || true' EXIT
wait $!
