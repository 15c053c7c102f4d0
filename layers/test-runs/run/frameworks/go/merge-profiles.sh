# `quorate_merge_profiles` adds up the hits of each block in the coverage profiles on standard input. With `-coverpkg`,
# each package repeats the blocks of all others.
quorate_merge_profiles() {
  LC_ALL=C awk '
    /^mode: / { mode = $2; next }
    {
      block = $0
      if (!sub(/ [0-9]+$/, "", block) || block !~ / [0-9]+$/) next
      if (!(block in hits)) order[count++] = block
      hits[block] += $NF
    }
    END {
      if (mode != "") print "mode: " mode
      for (at = 0; at < count; at++)
        printf "%s %.0f\n", order[at], (mode == "set" && hits[order[at]] > 1 ? 1 : hits[order[at]])
    }'
}

# `quorate_save_profile NAME` returns the merged profile of a batch under this name. Go leaves no profile if it cannot
# build the packages.
quorate_save_profile() {
  cat "$QUORATE_TEST_OUT"/coverage-*.out 2>/dev/null | quorate_merge_profiles >"$QUORATE_TEST_IN/profile" || exit
  gzip "$QUORATE_TEST_IN/profile" || exit
  base64 <"$QUORATE_TEST_IN/profile.gz" >"$QUORATE_TEST_IN/encoded" || exit
  mv "$QUORATE_TEST_IN/encoded" "$QUORATE_TEST_OUT/$1" || exit
}

# `quorate_write_profile FILE` merges the saved profiles of all batches into the file.
quorate_write_profile() {
  for _part in "$QUORATE_TEST_IN"/part-*; do
    base64 -d <"$_part" | gzip -d || exit
  done >"$QUORATE_TEST_IN/profiles"
  quorate_merge_profiles <"$QUORATE_TEST_IN/profiles" >"$1"
}
