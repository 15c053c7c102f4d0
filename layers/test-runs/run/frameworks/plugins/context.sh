# Prints the attributes of this process that its children inherit, and that a step of divided tests cannot get from a
# script. Only Linux shows them. See ../../scripts/hooks.ts.
exec 2>/dev/null
# shellcheck disable=SC2012 # BusyBox's readlink takes only one file.
ls -l /proc/self/ns/ | sed -n 's/.* -> //p'
grep -E '^(Uid|Gid|Groups|Cap...|NoNewPrivs|Seccomp|Seccomp_filters|Cpus_allowed|TracerPid):' /proc/self/status
cat /proc/self/cgroup /proc/self/personality
ls -di /
exit 0
