# Stands in for runc, and connects each container at `runc start`. Docker has no hooks, but at that moment a container
# has its network and has not run yet. Its gateway is an address of the job's network. A container starts even if it
# cannot be connected, since most never use these addresses.
#
# FOLDER is the entry of the PATH with this script. NAMES is an extended regular expression for the host names of the
# services. PORT is that of the job API at the loopback interface, or is empty, and GATEWAY_PORT is that at the gateway.
# Arguments: FOLDER NAMES PORT GATEWAY_PORT ARGUMENT_OF_RUNC…
PATH=${PATH%%"$1":*}${PATH#*"$1":}
quorate_names=$2 quorate_port=$3 quorate_gateway_port=$4
shift 4

inside() { nsenter -t "$pid" -n -- "$@"; }

redirect_port() {
  inside sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet' &&
    inside iptables -w -t nat -A POSTROUTING -s 127.0.0.1 -d "$gateway" -j MASQUERADE &&
    inside iptables -w -t nat -A OUTPUT -d 127.0.0.1 -p tcp --dport "$1" -j DNAT --to-destination "$gateway:$2"
}

# The tab in the pattern marks the lines of --add-host. The container may have mounted the job's own file, which has none.
redirect_names() {
  file=/proc/$pid/root/etc/hosts line='^(127\.0\.0\.1|::1)(	('$quorate_names'))$'
  grep -Eq "$line" "$file" && text=$(sed -E "s/$line/$gateway\2/" "$file") && printf '%s\n' "$text" >"$file"
}

connect() {
  for word; do
    shift
    if [ "$word" = start ]; then set -- "$@" state; else set -- "$@" "$word"; fi
  done
  pid=$(runc "$@" | sed -n 's/^ *"pid": *\([0-9]*\).*/\1/p')
  [ ! "/proc/$pid/ns/net" -ef /proc/self/ns/net ] || return
  gateway=$(inside ip -4 route | sed -n 's/^default via \([0-9.]*\).*/\1/p')
  [ -n "$gateway" ] || return
  [ -z "$quorate_port" ] || redirect_port "$quorate_port" "$quorate_gateway_port"
  redirect_names
}

case " $* " in *' start '*) (connect "$@") >/dev/null 2>&1 ;; esac
exec runc "$@"
