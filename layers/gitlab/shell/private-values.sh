# These functions split a secret into the values of several variables. The simpler ways do not work: a here-document
# might write a file, and cutting lines off a text with patterns takes quadratic time.

_newline='
'

# `_lines_of TEXT` prints each line after a dot, so that empty ones survive the splitting into arguments. The script
# defines `_unmark`, which removes from `_line` the prefix of a line that is not masked.
_lines_of() {
  LC_ALL=C
  printf '%s\n' "$1" | while IFS= read -r _line; do
    _unmark
    printf '.%s\n' "$_line"
  done
}

# `_take COUNT LINE…` joins the first COUNT lines in `_value`.
_take() {
  _count=$1 _value=
  shift
  for _line; do
    _value=$_value${_line#.} _count=$((_count - 1))
    [ "$_count" != 0 ] || break
    _value=$_value$_newline
  done
}
