# The start of the script that Cargo runs with the command of each test program, and rustdoc.sh with that of rustdoc. It
# prints a key for the program, and goes on only if that key is a line of the file `selected`. `$line` then begins with
# the number of that line. What the program starts in turn, such as doctests, runs unchanged.
[ -z "$QUORATE_CARGO_SELECTED" ] || exec "$@"
name=${1##*/}
key="$CARGO_PKG_NAME ${name%-*}"
echo "$key" >>"$QUORATE_TEST_IN/seen"
key="$key $(grep -cxF "$key" "$QUORATE_TEST_IN/seen")"
echo "quorate-program $key"
line=$(grep -nxF "$key" "$QUORATE_TEST_IN/selected") || exit 0

# The file `omits.LINE` names the cases to skip. `--exact` is added only if the user has no filters, because it would
# also change their meaning.
omits=$QUORATE_TEST_IN/omits.${line%%:*}
if [ -f "$omits" ]; then
  case $(shift && echo " $*") in
    *' '[!0-9-]* | *--exact* | *--skip*) ;;
    *) set -- "$@" --exact ;;
  esac
  while IFS= read -r name; do set -- "$@" --skip "$name"; done <"$omits"
fi
export QUORATE_CARGO_SELECTED=1 RUSTDOC="$QUORATE_RUSTDOC"
