# Prepares the current network for a pasta that does not filter packets for loopback addresses.

# Such a pasta also loses packets of fast uploads. BBR, which a network inherits from its machine, then stalls until the
# connection is reset. Every kernel allows Reno, and pasta's own sockets keep the algorithm of the machine. The setting
# may be read-only in a container.
echo reno 2>/dev/null >/proc/sys/net/ipv4/tcp_congestion_control || :

# Loopback addresses are routed locally on pasta's interface, which is the one with the type `tun`. That interface has no
# IPv6 address where IPv6 is disabled. The routes come last, because `set -e` ignores the failure of a negated command.
set -e
link=$(ip -brief link show type tun)
name=${link%% *}
ip route add local 127.0.0.0/8 dev "$name" metric 1
ip route add local ::1 dev "$name" metric 1 || ! grep -qsw -- "$name" /proc/net/if_inet6
