# Prints its own pid as the runner sees it, and keeps the current network open until its input is closed.

# Every user may listen on low ports and send pings, as in Docker's networks. The range of groups must exist in the user
# namespace. The settings may be read-only in a container.
{
  echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
  for last in 2147483647 65535 0; do echo "0 $last" >/proc/sys/net/ipv4/ping_group_range && break; done
} 2>/dev/null

# The path is relative to the runner's /proc, because newer versions of pasta mount another one, in which the script has
# the pid 1.
read -r pid _rest <self/stat && echo "$pid" && exec cat
