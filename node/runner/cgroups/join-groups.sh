# Moves itself into control groups, and then runs COMMAND. Each FILE is the `cgroup.procs` of a group. 126 is the exit
# code of shells for what cannot be started.
# Arguments: FILE… -- COMMAND…
until [ "$1" = -- ]; do
  { echo 0 >"$1"; } 2>/dev/null || {
    echo 'quorate: the command cannot enter the control group of the job' >&2
    exit 126
  }
  shift
done
shift
exec "$@"
