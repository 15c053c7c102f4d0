# `quorate_become_worker TOKEN CA COMMAND…` replaces the shell with COMMAND, which gets TOKEN as its standard input and
# CA at descriptor 3. Their files are removed before it starts. It needs `set -e`.
quorate_become_worker() {
  private=$(mktemp -d "${TMPDIR:-/tmp}/quorate-start.XXXXXX")
  printf '%s\n' "$1" >"$private/token"
  printf '%s\n' "$2" >"$private/ca"
  shift 2
  { rm -r "$private"; exec "$@"; } <"$private/token" 3<"$private/ca"
}
