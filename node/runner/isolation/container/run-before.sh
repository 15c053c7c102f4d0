# Runs the shell text HELPER with the file STDIN as its input, and COMMAND only if that succeeds. FILES is a list with a
# file in the bundle of each container to which the helper may give variables, as `NAME=VALUE` with a NUL after each.
# Arguments: HELPER STDIN FILES COMMAND…
helper=$1 stdin=$2 files=$3
shift 3

# This awk program turns the output of `od -tu1` into JSON strings, each after a comma. No input can end a string early.
to_json='{
  for (i = 1; i <= NF; i++) {
    if (!isOpen) printf ",\""
    isOpen = $i != 0
    if ($i == 0) printf "\""
    else if ($i < 32 || $i == 34 || $i == 92) printf "\\u%04x", $i
    else printf "%c", $i + 0
  }
}
END { if (isOpen) printf "\"" }'

for file in $files; do (umask 0 && : >"$file") || exit; done
eval "$helper" <"$stdin" || exit
for file in $files; do
  [ -s "$file" ] || continue
  bytes=$(od -An -v -tu1 "$file") || exit
  added=$(printf '%s\n' "$bytes" | awk "$to_json") && append_to_env "${file%/*}" "$added" || exit
done
exec "$@"
