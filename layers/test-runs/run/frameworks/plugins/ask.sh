# Reports the start of a framework to the client, and waits for the answer. See ../../scripts/hooks.ts.
#
# Usage: sh ask.sh NAME PROGRAM [ARGUMENT...]
# The exit code is that of the divided tests, or 200 if the caller should start the framework itself.

_starts=$QUORATE_TEST_STARTS
_inputs=$QUORATE_TEST_IN
[ ! -f "$_inputs/assistant" ] || trap '' TERM
# A command substitution has its own descriptors 1 and 2, so the checks below look at these copies.
exec 6>&2 7>&1

inode_of() { ls -idL "$1" 2>/dev/null | sed 's/^ *//; s/ .*//'; }
is_shown() { _inode=$(inode_of "/dev/fd/$1") && [ -n "$_inode" ] && [ "$_inode" = "$(inode_of "$_inputs/output")" ]; }
package_script_of() { tr '\0' '\n' <"/proc/$1/environ" | grep -E '^npm_(lifecycle_event|package_name)=' | sort; }
is_in_script() { tr '\0' '\n' <"/proc/$1/environ" | grep -q '^QUORATE_TEST_STARTS='; }
writes_to() { [ "/proc/$1/fd/1" -ef "$2" ]; }
has_open() {
  for _descriptor in "/proc/$1/fd/"*; do [ ! "$_descriptor" -ef "$2" ] || return 0; done
  false
}

# Divided tests print nothing here, so no part of the script may read their output. A package manager that labels the
# lines of its scripts only passes them on. Such a manager is the parent of a process that belongs to another script.
is_only_labelled() {
  _process=$$
  until writes_to "$_process" "$_inputs/output"; do
    _parent=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$_process/status") && [ "$_parent" -gt 1 ] || return
    _stream=/proc/$_process/fd/1
    if ! writes_to "$_parent" "$_stream"; then
      # A pipe that the parent lacks is the script's own, as after `exec > >(tee log)`.
      [ -S "$_stream" ] || { [ -p "$_stream" ] && has_open "$_parent" "$_stream"; } || return
      _script=$(package_script_of "$_process")
      [ -n "$_script" ] && [ "$_script" != "$(package_script_of "$_parent")" ] || return
    fi
    _process=$_parent
  done 2>/dev/null
}

if [ -f /dev/fd/2 ]; then
  _output=redirected
elif is_shown 7; then
  # Some frameworks print their results to standard error. The script cannot read those from /dev/null.
  if is_shown 6 || [ -c /dev/fd/6 ]; then _output=shown; else _output=redirected; fi
elif is_only_labelled; then
  _output=labelled
else
  _output=redirected
fi

is_in_parallel_make() { case " $MAKEFLAGS" in *' -j'* | *' --jobserver'*) ;; *) false ;; esac; }

# A package manager that labels its output gives each script a pipe without data, and so does a parallel make.
_input=none
if [ -f /dev/fd/0 ]; then
  _input=given
elif [ -p /dev/fd/0 ] && [ $_output = shown ] && ! is_in_parallel_make; then
  _input=given
fi

# shellcheck disable=SC2012 # BusyBox's readlink takes only one file.
list_links() { QUOTING_STYLE=literal ls -l "$@" | sed 's|$|/|'; }

# Succeeds if the script has a process besides those with the given ids and the subshells of this file.
has_background_process() {
  # shellcheck disable=SC2013 # The paths have no blanks.
  for _file in $(grep -lF "QUORATE_TEST_STARTS=$_starts" /proc/[0-9]*/environ); do
    _other=${_file%/environ}
    case $1 in *" ${_other#/proc/} "*) continue ;; esac
    ! grep -q . "$_other/cmdline" || cmp -s "$_other/cmdline" /proc/$$/cmdline || return 0
  done
  false
}

# Succeeds if a process may change the project meanwhile: it belongs to the script, works there, or has a file open
# there. The processes that have started this one count only with a file that is open for writing, as the log of a
# server in them is. A package manager that labels its output runs other packages in parallel, so only this package's
# folder counts then.
has_neighbours() (
  _folder=$(pwd -P)
  [ $_output = labelled ] || _folder=$(cd -P "$_starts/../../project" && pwd)
  cd / || exit
  if is_in_parallel_make || [ ! -d /proc/$$/fd ]; then exit 0; fi
  for _process in $$ $(list_callers); do
    list_links "/proc/$_process/fd/" | grep '^l.w' | grep -qF -e "-> $_folder/" && exit 0
  done
  _process=$$ _waiting=' '
  while [ "$_process" -gt 1 ]; do
    _waiting="$_waiting$_process "
    _process=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$_process/status") || break
  done
  for _process in /proc/[0-9]*; do
    case $_waiting in *" ${_process#/proc/} "*) ;; *) set -- "$@" "$_process/cwd" "$_process/fd/" ;; esac
  done
  if [ $_output != labelled ] && has_background_process "$_waiting"; then exit 0; fi
  list_links "$@" | grep -qF -e "-> $_folder/"
) 2>/dev/null

# Prints the processes of the script that have started this one, and that may do other work meanwhile, as a task runner
# does. Package managers are left out, because they only write their own logs.
list_callers() {
  _process=$$
  while _parent=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$_process/status") && is_in_script "$_parent"; do
    [ "$(package_script_of "$_parent")" != "$(package_script_of "$_process")" ] || echo "$_parent"
    _process=$_parent
  done 2>/dev/null
}

# Prints what the script has put around this process that tests would escape if they were started from outside.
find_wrapper() {
  [ "$(/bin/sh "$_inputs/context.sh")" = "$(cat "$_starts/context")" ] || { echo attributes && return; }
  case $(cat "/proc/$PPID/comm" 2>/dev/null) in
    memcheck-* | helgrind-* | drd-* | massif-* | callgrind-*) echo valgrind && return ;;
  esac
  # A later step may check what `time` has written to a file.
  for _process in $(list_callers); do
    if [ "$(cat "/proc/$_process/comm")" = time ] && tr '\0' ' ' <"/proc/$_process/cmdline" | grep -qE ' (-[a-z]*o|--output)'; then
      echo time && return
    fi
  done 2>/dev/null
}

# Prints the commands that set the priority and the limits of this process. A hard limit comes twice, because it may
# rise or fall.
print_limits() {
  echo '{'
  echo "[ \"\$(nice)\" = '$(nice 2>/dev/null)' ] || /bin/sh -c 'renice $(nice 2>/dev/null) -p \$PPID' >/dev/null"
  for _resource in c d f l m n p s t u v; do
    for _kind in H S H; do
      printf 'ulimit -%s -%s ' "$_kind" "$_resource"
      # shellcheck disable=SC3045 # A shell that lacks an option cannot have used it.
      ulimit "-$_kind" "-$_resource" 2>/dev/null || echo unlimited
    done
  done
  echo '} 2>/dev/null'
}

# Prints as quoted words the exported functions of the waiting process, and its variables whose names a shell cannot
# have. Those of package managers are left out, because they only copy their settings and manifests.
print_unusual_variables() {
  tr '\0\n' '\n\1' <"/proc/$PPID/environ" | LC_ALL=C sed -E "/^([A-Za-z_][A-Za-z0-9_]*=|npm_)/d; s/'/'\\\\''/g; s/.*/'&'/" |
    tr '\n\1' ' \n'
} 2>/dev/null

# Prints the first argument without all occurrences of the second.
without() {
  while [ "${1#*"$2"}" != "$1" ]; do set -- "${1%%"$2"*}${1#*"$2"}" "$2"; done
  printf %s "$1"
}

# The steps of the divided tests get the variables of this start, without the hooks.
PATH=$(without "$PATH" "$_starts/bin:")
NODE_OPTIONS=$(without "$NODE_OPTIONS" "--require \"$_inputs/node_modules/preload.cjs\"")
PYTHONPATH=$(without "$(without "$PYTHONPATH" "$_inputs:")" "$_inputs")
RUBYOPT=$(without "$RUBYOPT" " -r$_inputs/quorate_observe")
case $NODE_OPTIONS in *[!' ']*) ;; *) unset NODE_OPTIONS ;; esac
[ -n "$PYTHONPATH" ] || unset PYTHONPATH
[ -n "$RUBYOPT" ] || unset RUBYOPT
unset QUORATE_TEST_STARTS QUORATE_TEST_IN QUORATE_TEST_OUT QUORATE_TEST_BUILD QUORATE_TEST_PYTHON

# The path of a shim differs between workers, so an argument that names one gets that of its program.
case $* in *"$_starts/bin/"*)
  for _word; do
    shift
    case $_word in "$_starts"/bin/*) [ ! -f "$_word" ] || read -r _word <"$_starts/programs/${_word##*/}" ;; esac
    set -- "$@" "$_word"
  done
  ;;
esac

_id=$$
while [ -e "$_starts/$_id" ]; do _id=$_id-; done
_own=$_starts/$_id
mkdir -m 700 "$_own" && mkfifo "$_own/answer" || exit 200
exec 8<>"$_own/answer"
{ echo "umask $(umask)" && print_limits && export -p; } >"$_own/variables" || exit 200
list_callers >"$_own/callers"
# Passing these on needs bash, which would replace the options that the script has exported.
env | grep -qE '^(SHELL|BASH)OPTS=' || print_unusual_variables >"$_own/unusual"
_engine=$(cat "$_starts/engine" 2>/dev/null)
_company=alone
if has_neighbours; then _company=neighbours; fi
printf '%s\0' "$#" "$_id" "$(pwd -P)" "$_output" "$_input" "$_engine" "$(find_wrapper)" "$_company" "$(env)" "$@" \
  >"$_own/request" || exit 200
# A repeated request says that the script has ended the framework, as `timeout` does.
[ -f "$_inputs/assistant" ] || trap 'echo "$_id" >"$_starts/requests"; exit 143' HUP INT QUIT ABRT TERM
echo "$_id" >"$_starts/requests" && read -r _code <&8 || exit 200
exit "$_code"
