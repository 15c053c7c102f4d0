# `quorate_return_blob CODE NAME` ends the step with Playwright's exit code, and returns the blob report under this name
# if the code is 0 or 1. With other codes, Playwright was interrupted, and may have written only a part of the file.
quorate_return_blob() {
  if [ "$1" -le 1 ] && base64 <"$QUORATE_TEST_IN/blob.zip" >"$QUORATE_TEST_IN/blob"; then
    mv "$QUORATE_TEST_IN/blob" "$QUORATE_TEST_OUT/$2"
  fi
  exit "$1"
}

# `quorate_unpack_blobs` decodes the reports of all batches into the folder `blobs`.
quorate_unpack_blobs() {
  mkdir "$QUORATE_TEST_IN/blobs" || exit
  for _part in "$QUORATE_TEST_IN"/part-*; do
    base64 -d <"$_part" >"$QUORATE_TEST_IN/blobs/${_part##*/}.zip" || exit
  done
}
