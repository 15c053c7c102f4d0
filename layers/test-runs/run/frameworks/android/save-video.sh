# `ask COMMAND` prints the start of the output of a command on the device.
ask() { adb shell "$1" </dev/null 2>&1 | head -c 4096 | tr -d '\r'; }

# `save_video RECORDER PREFIX BYTES PARTS` ends the recording, saves its complete parts within these limits, and prints
# what went wrong. RECORDER is the code of stop-recorder.sh, and PREFIX its `$video` as a word for the device's shell.
save_video() {
  sizes=$(ask "$1; { stop_recorder; cat <$2.sizes; } 2>/dev/null")
  problem=$(ask "cat <$2.log")
  part=0
  room=$3
  set -f
  for size in $sizes; do
    [ $((part += 1)) -le "$4" ] || break
    file=$QUORATE_TEST_OUT/video-$part.mp4
    adb exec-out "cat <$2.$part.mp4" </dev/null | head -c "$room" >"$file"
    received=$(($(wc -c <"$file")))
    room=$((room - received))
    [ "$received" != "$size" ] || [ "$size" = 0 ] || continue
    rm -f "$file"
    problem='a part is empty, was cut off, or is too large (testVideoBytes)'
    break
  done
  ask "$1; discard_video" >/dev/null
  [ "$part" -gt 0 ] || problem=${problem:-the device has recorded nothing}
  [ -z "$problem" ] || {
    printf %s "$problem" | tr '\n' ' '
    exit 1
  }
}
