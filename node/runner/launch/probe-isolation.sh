# shellcheck shell=bash
# Prints what a job sees, as lines of `NAME: VALUE`. It connects only to this machine.
# Arguments: the port of the job API, a TCP and a UDP port of other services, a file in the data folder, and the links
# to the namespaces in /proc.
fact() { if "${@:2}"; then echo "$1: yes"; else echo "$1: no"; fi; }
connects() { true 2>/dev/null <>"/dev/tcp/127.0.0.1/$1"; }
has_route() { grep -qsvwE 'Iface|lo' /proc/net/route /proc/net/ipv6_route; }

echo 2>/dev/null >"/dev/udp/127.0.0.1/$3"
read -r pid _ </proc/self/stat
fact ownProc test "$pid" = $$
fact api connects "$1"
fact loopback connects "$2"
fact route has_route
fact data test -e "$4"
fact writable test -w /usr/bin -o -w /sys/fs/cgroup/cgroup.procs
grep -E '^(Uid|Cap|NoNewPrivs|Seccomp|SigBlk)' /proc/self/status
readlink "${@:5}"
