# The functions with which a device ends a recording. The files of the recorder are:
#
# - `$video.wanted`: another part begins only while it exists.
# - `$video.busy`: it exists until the last part has ended.
# - `$video.sizes`: each complete part has a line with its size.
# - `$video.pid`, `$video.log`, and the parts `$video.N.mp4`.
# shellcheck disable=SC2154 # video.ts sets `video`.

# `signal_recorder SIGNAL` checks the name of the process, because after a restart of the device the pid may belong to
# another one.
signal_recorder() {
  read -r pid <"$video.pid" && grep -q screenrecord "/proc/$pid/cmdline" && kill "-$1" "$pid"
}

# `stop_recorder` waits up to 10 s for `screenrecord`, which writes the index of its file after SIGINT. The signal is
# repeated, because the program may not have installed its handler yet, and a background process without that handler
# ignores SIGINT.
stop_recorder() {
  rm -f "$video.wanted"
  checks=0
  while [ -e "$video.busy" ] && [ $((checks += 1)) -le 50 ]; do
    signal_recorder 2
    sleep 0.2
  done
  if [ -e "$video.busy" ]; then
    signal_recorder 9
    echo 'screenrecord did not stop' >>"$video.log"
  fi
}

discard_video() {
  stop_recorder
  rm -f "$video".*
} >/dev/null 2>&1
