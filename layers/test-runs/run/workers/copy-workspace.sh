# The functions around a step in a worker's copy. They run in the work folder, and descriptor 3 leads to the client.

# `quorate_feed_selection FOLDER BYTE` passes the rest of the shell's input to the first process that opens the FIFO
# `selection` in the folder, after it has sent the byte to the client. Until then, its background process blocks on
# opening the FIFO.
quorate_feed_selection() {
  mkdir -p "$1" || exit
  mkfifo "$1/selection" || exit
  exec 4<&0
  {
    exec 2>/dev/null >"$1/selection"
    rm "$1/selection"
    printf %s "$2" >&3
    exec cat <&4 3>&-
  } &
}

# `quorate_shorten_listing NEW LAST WORD` replaces a listing by the word if it equals the last one, and otherwise keeps
# it as the last one.
quorate_shorten_listing() {
  if cmp -s "$1" "$2"; then echo "$3" >"$1"; else cp "$1" "$2"; fi
}
