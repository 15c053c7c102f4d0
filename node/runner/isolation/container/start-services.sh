# Starts the services of a job, waits until each listens on one of its ports, and runs the rest of its arguments.

# The folder for the logs and the process ids of the containers.
folder=$1
# The folder with the bundle of each container, and with the files by which a privileged one enters its control group.
bundles=$2
# The address of the job on the bridge.
job_address=$3
# `NAME:PORT|PORT...:ON_EARLY_END:HOST` for each service. The ports are hexadecimal.
services=$4
# `NAME:ADDRESS:DESCRIPTOR` for each service with its own network. The descriptor gives the id of a process in it.
networks=$5
# `NAME.END:HOST|HOST...` with patterns for the names that a service loses at its END, which is `failed` or `succeeded`.
withdrawals=$6
# The names of the services in the job's network that are awaited on the same port as another one.
rivals=$7
# The call of the runtime, whose words contain no blanks.
runtime=$8
shift 8

# How long the job waits for a service that does not open its port, in tenths of a second.
tries_max=300
# After how long the log says that the job waits for a rival.
tries_unnoticed=50

fail() {
  echo "$1" >"$folder/failure"
  exit 1
}

# `connect NAME ADDRESS PID` joins the network of a process to the bridge in the job's network.
connect() {
  if ! ip link show dev services >/dev/null 2>&1; then
    ip link add name services type bridge &&
      ip address add "$job_address/24" dev services &&
      ip link set dev services up || return
  fi
  ip link add name "$1" master services up type veth peer name services netns "$3" &&
    nsenter --target "$3" --net ip address add "$2/24" dev services &&
    nsenter --target "$3" --net ip link set dev services up
}

# `run_service NAME` gives the service a session of its own, so that a signal for the job does not end it too early.
run_service() (
  for file in "$bundles/$1".enter.*; do
    [ ! -e "$file" ] || echo 0 >"$file" || exit
  done
  enter=
  [ ! -e "$folder/$1.network" ] || enter="nsenter --target $(cat "$folder/$1.network") --net --"
  # shellcheck disable=SC2086 # These two variables are lists of words.
  exec setsid $enter $runtime run --pid-file "$folder/$1.pid" --bundle "$bundles/$1" "$1"
)

# `withdraw_names NAME.END` keeps the names of a service from leading to a neighbour, which may have taken its port.
# TCP refuses a multicast address at once. The files are mounted, so they are changed in place and keep their length.
withdraw_names() {
  for withdrawal in $withdrawals; do
    [ "${withdrawal%%:*}" = "$1" ] || continue
    for file in "$folder"/*.hosts; do
      # Without the dot, flock would create a file if the folder has just been removed.
      flock "$folder/." sed -E "/ (${withdrawal#*:})\$/ {
        s/^127\.0\.0\.1 /224.0.0.0 /
        s/^$job_address /$(printf "%-${#job_address}s" 224.0.0.0) /
        s/^::1 /### /
      }" "$file" 1<>"$file"
    done
  done
}

# `listens_itself NAME` succeeds if a process of the service has a listening socket in the job's network.
listens_itself() {
  # shellcheck disable=SC2012 # BusyBox's readlink takes only one file.
  ls -l "/proc/$(cat "$folder/$1.pid" 2>/dev/null)"/root/proc/[0-9]*/fd/ 2>/dev/null |
    sed -n 's/.* socket:\[\([0-9]*\)\]$/:0000 0A( +[^ ]+){5} +\1 /p' |
    grep -Eqsf - /proc/self/net/tcp /proc/self/net/tcp6
}

# Waits until each rival has got a port or has ended, because the port that is open may be another's.
await_rivals() {
  tries=0
  for rival in $rivals; do
    until [ -e "$folder/$rival.exit" ] || listens_itself "$rival"; do
      [ "$tries" -lt "$tries_max" ] || return 0
      [ "$tries" != "$tries_unnoticed" ] ||
        echo "quorate: waiting for a service to open a port; if it has none, give it QUORATE_OWN_ADDRESS=false" >&2
      sleep 0.1
      tries=$((tries + 1))
    done
  done
}

# `is_reachable PROCESS PORTS` succeeds if the network of a process has a listener that the job can reach. The loopback
# addresses of another network do not count: MongoDB listens there while it sets up its database.
is_reachable() {
  grep -Ehs ":($2) [0-9A-F]*:0000 0A " "/proc/$1/net/tcp" "/proc/$1/net/tcp6" |
    if [ "$1" = self ]; then grep -q .; else grep -Eqv "(7F| 0{24}01000000):($2) "; fi
}

# `await_service NAME:PORTS:ON_EARLY_END:HOST`
await_service() {
  name=${1%%:*} ports=${1#*:} host=${1##*:} tries=0 process=self
  ports=${ports%%:*}
  [ -n "$ports" ] || return 0
  [ ! -e "$folder/$name.network" ] || read -r process <"$folder/$name.network"
  until is_reachable "$process" "$ports"; do
    if [ -e "$folder/$name.exit" ]; then
      : >"$folder/$name.reported"
      case $1 in *:ignore:*) return ;; esac
      problem="the service $host ended before it listened on its port"
      echo "quorate: $problem" >&2
      case $1 in *:warn:*) return ;; esac
      fail "$problem"
    elif [ "$tries" -ge "$tries_max" ]; then
      : >"$folder/$name.late"
      echo "quorate: the service $host does not listen on its port yet" >&2
      [ "$process" = self ] || echo "quorate: $host is at localhost only if it has QUORATE_OWN_ADDRESS=false" >&2
      return
    fi
    sleep 0.1
    tries=$((tries + 1))
  done
}

for network in $networks; do
  name=${network%%:*} address=${network#*:}
  read -r process <"/proc/self/fd/${network##*:}" ||
    fail "a service cannot get its own address: its network could not be made"
  problem=$(connect "$name" "${address%:*}" "$process" 2>&1) || fail "a service cannot get its own address: $problem"
  echo "$process" >"$folder/$name.network"
done

for service in $services; do
  name=${service%%:*}
  # The subshell ends at once, because crun waits for all children that it finds when it becomes the job.
  (
    {
      run_service "$name"
      code=$?
      if [ "$code" = 0 ]; then withdraw_names "$name.succeeded"; else withdraw_names "$name.failed"; fi
      echo "$code" >"$folder/$name.exit"
    } </dev/null >"$folder/$name.log" 2>&1 &
  )
done

for service in $services; do await_service "$service"; done
await_rivals
exec "$@"
