# The start of the script that Cargo runs with the command of each test program, and rustdoc.sh with that of rustdoc. It
# prints a key for the program, and goes on only if that key is a line of the file `selected`. `$_line` then begins with
# the number of that line. What the program starts in turn, such as doctests, runs unchanged.
[ -z "$QUORATE_CARGO_SELECTED" ] || exec "$@"
_name=${1##*/}
_key="$CARGO_PKG_NAME ${_name%-*}"
echo "$_key" >>"$QUORATE_TEST_IN/seen"
_key="$_key $(grep -cxF "$_key" "$QUORATE_TEST_IN/seen")"
echo "quorate-program $_key"
_line=$(grep -nxF "$_key" "$QUORATE_TEST_IN/selected") || exit 0

# The file `omits.LINE` names the cases to skip. `--exact` is added only if the user has no filters, because it would
# also change their meaning.
_omits=$QUORATE_TEST_IN/omits.${_line%%:*}
if [ -f "$_omits" ]; then
  case $(shift && echo " $*") in
    *' '[!0-9-]* | *--exact* | *--skip*) ;;
    *) set -- "$@" --exact ;;
  esac
  while IFS= read -r _name; do set -- "$@" --skip "$_name"; done <"$_omits"
fi
export QUORATE_CARGO_SELECTED=1 RUSTDOC="$QUORATE_RUSTDOC"
