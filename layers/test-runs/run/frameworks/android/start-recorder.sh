# `start_recorder PARTS OPTION...` records up to that many parts in the background of a device, with these options of
# `screenrecord`. stop-recorder.sh describes the files.
# shellcheck disable=SC2154 # video.ts sets `video`.
start_recorder() {
  parts=$1
  shift
  trap '' HUP
  : >"$video.wanted"
  : >"$video.busy"
  part=0
  {
    while [ $((part += 1)) -le "$parts" ]; do
      screenrecord "$@" "$video.$part.mp4" &
      echo $! >"$video.pid"
      wait $! || {
        echo "(exit code $?)"
        break
      }
      wc -c <"$video.$part.mp4" >>"$video.sizes"
      [ -e "$video.wanted" ] || break
    done
    [ "$part" -le "$parts" ] || echo 'the end of a long batch is missing (testVideoBytes, testVideoParts)'
    rm -f "$video.busy"
  } </dev/null >"$video.log" 2>&1 &
}
