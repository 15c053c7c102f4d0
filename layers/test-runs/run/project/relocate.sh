# The start of the script that rewrites absolute paths in a worker's copy. It runs in the work folder, and corrects what
# `--prepare` has installed in the work folder that the file `origin` names.

_work=$(pwd -P)
_mark=$(printf '\001')

# `_literal TEXT` escapes a text for both sides of a substitution of sed.
_literal() { printf '%s\n' "$1" | sed 's/[][\\.*^$|&]/\\&/g'; }

# `_rule OLD NEW` adds a rule that replaces a path by one below the work folder. Both are escaped. The rule first writes
# a placeholder, since one path may begin with another.
_rule() {
  _rules="$_rules
s|$1\([^[:alnum:]_.-]\)|$_mark$2\1|g;s|$1\$|$_mark$2|"
}

# `_correct FILE` applies the rules to a file. It replaces the file, which may be a link to one that others use.
_correct() {
  [ -f "$1" ] || return 0
  cp -p "$1" "$1~" && chmod u+w "$1~" && LC_ALL=C sed "$_rules;s|$_mark|$_new|g" "$1" >"$1~" && mv -f "$1~" "$1"
}

# `_interpreter FOLDER NAME` repairs a virtual environment whose interpreter is missing, because the next Python on PATH
# would silently be used instead.
_interpreter() {
  for _lib in "$1"/lib/p*; do _wanted=${_lib##*/}; done
  "$1/bin/python" -IS -c 'import sys; sys.exit("%d.%d" % sys.version_info[:2] not in sys.argv[1])' "$_wanted" \
    2>/dev/null && return
  if ! _found=$(command -v "$_wanted") ||
    ! _found=$("$_found" -c 'import os, sys; print(os.path.realpath(sys.executable))'); then
    echo "the virtual environment $2 needs $_wanted, which this machine lacks;" \
      'choose machines with --constraint, or create one with --prepare' >&2
    return 1
  fi
  for _file in python python3 "$_wanted"; do
    rm -f "$1/bin/$_file" || return
    ln -s "$_found" "$1/bin/$_file" || return
  done
  {
    echo "home = ${_found%/*}"
    grep -v '^home *=' "$1/pyvenv.cfg"
  } >"$1/pyvenv.cfg~" && mv -f "$1/pyvenv.cfg~" "$1/pyvenv.cfg"
}

_new=$(_literal "$_work")
_rules=
_rule "$_new" ''

if [ -f origin ] && read -r _old <origin && [ "$_old" != "$_work" ]; then
  _rule "$(_literal "$_old")" ''
  # Installers write the path of their folder into these files.
  find project outside home -type f \( -path '*/bin/*' -o -path '*/.bin/*' -o -name '*.pth' -o -name '*.egg-link' \
    -o -name '__editable__*.py' -o -name direct_url.json -o -name pyvenv.cfg \) -exec grep -lIF "$_old" {} + 2>/dev/null |
    while IFS= read -r _file; do _correct "$_file" || exit; done || exit
fi
