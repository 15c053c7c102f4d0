# Starts the plugin `$0`. A plugin does not notice when its parent dies, so a watcher process in its process group waits
# for EOF on standard input. EOF comes when the plugin exits or the node dies in any way. The watcher then removes the
# folder `$1` and kills the process group.
exec 3<&0
(read -r _line <&3; rm -rf "$1"; kill -s KILL 0) >/dev/null 2>&1 &
exec "$0" </dev/null 3<&-
