# The functions of hooks.ts. STARTS is the folder of the requests, relative to the work folder.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_create_starts STARTS` creates the folder and its FIFOs. Both the step and its watcher call it, because
# either may come first.
quorate_create_starts() {
  mkdir -p "$1" || exit
  for _fifo in "$1/requests" "$1/running"; do mkfifo "$_fifo" 2>/dev/null || [ -p "$_fifo" ] || exit; done
}

# `quorate_add_shims STARTS PROGRAM...` puts a shim on PATH for each of the programs that exists. The shims are hard
# links, so that they keep their names if a script resolves their paths.
quorate_add_shims() {
  export QUORATE_TEST_STARTS="$_work/$1"
  (
    cd "$_work" || exit
    quorate_create_starts "$1"
    cd "$1" || exit
    mkdir bin programs || exit
    cp "$QUORATE_TEST_IN/shim.sh" "$QUORATE_TEST_IN/shim-entry" . || exit
    chmod +x shim-entry || exit
    /bin/sh "$QUORATE_TEST_IN/context.sh" >context
    shift
    for _name; do
      if command -v "$_name" >"programs/$_name"; then ln shim-entry "bin/$_name" || exit; fi
    done
  ) || exit
  PATH=$QUORATE_TEST_STARTS/bin:$PATH
  # shellcheck disable=SC1091 # The file is one of the step.
  . "$QUORATE_TEST_IN/earlier-builds.sh"
  quorate_leave_builds_at_end
}

# `quorate_print_requests STARTS` prints each request, and never ends. It keeps the FIFO `running` open.
quorate_print_requests() {
  quorate_create_starts "$1"
  exec 5<>"$1/requests" 6<>"$1/running"
  while read -r _id <&5; do cat "$1/$_id/request"; done
}

# `quorate_print_activity STARTS ID` prints how many bytes the callers of a start have written to disks, and their
# children. Linux adds the bytes of a child to those of its parent when the child ends.
quorate_print_activity() {
  while read -r _process; do
    grep '^write_bytes' "/proc/$_process/io"
    cat "/proc/$_process"/task/*/children
  done <"$1/$2/callers" 2>/dev/null
}

# `quorate_print_neighbours STARTS PROJECT` prints the links of all processes that lead into the project, each with a
# slash at its end. Then it prints the counters of these processes, of those of the script, and of their children.
quorate_print_neighbours() {
  _links=$(printf '%s\n' /proc/[0-9]*/cwd /proc/[0-9]*/fd/* | QUOTING_STYLE=literal LC_ALL=C.UTF-8 xargs ls -ld |
    sed 's|$|/|' | grep -F -e " -> $2/")
  printf '%s\n' "$_links"
  { printf '%s\n' "$_links" && grep -lF "/$1" /proc/[0-9]*/environ; } |
    sed -n 's|^[^/]*/proc/\([0-9]*\)/.*|\1|p' | sort -u | while read -r _parent; do
    # A child of another user shows neither its links nor its variables.
    # shellcheck disable=SC2013 # The files have numbers with blanks between them.
    for _process in "$_parent" $(cat "/proc/$_parent"/task/*/children); do
      grep -H '' "/proc/$_process/io" || grep -q '^State:.Z' "/proc/$_process/status" || echo unknown
      grep -H ctxt_switches "/proc/$_process"/task/*/status
    done
  done
} 2>/dev/null

# `quorate_stop_left_processes STARTS ID` kills the processes that the steps in the place of a start have left.
quorate_stop_left_processes() {
  for _file in "$1/$2"/group-*; do rm "$_file" && kill -KILL "-${_file##*-}"; done 2>/dev/null
}

# `quorate_run_step STARTS ID FILE PLACEMENT` runs a file of the step. With `inPlace`, it gets a process group of its
# own, so that the processes that it leaves live as long as the script. Otherwise, or without `setsid`, they end with
# the step.
quorate_run_step() {
  _placement=$4
  set -- "$QUORATE_TEST_IN/start-step.sh" "$_work" "$QUORATE_TEST_IN/$3" "$_work/$1/$2" "$_work/$1/running"
  { [ "$_placement" = inPlace ] && command -v setsid >/dev/null; } || exec /bin/sh "$1" "$2" "$3" "$4"
  mkfifo "$QUORATE_TEST_IN/ended" || exit
  # A FIFO that is open for writing can be opened for reading without a wait.
  exec 5<>"$QUORATE_TEST_IN/ended" 7<>"$5"
  exec 6<"$QUORATE_TEST_IN/ended" 8<"$5" 7>&-
  setsid /bin/sh "$1" "$2" "$3" "$4" own-group 5>&-
  _code=$?
  echo >&5
  exit $_code
}

# `quorate_clear_variables` unsets the environment, except for PATH and the variables of the step.
quorate_clear_variables() {
  for _name in $(env | sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p'); do
    case $_name in
      PATH | QUORATE_TEST_*) ;;
      *) unset "$_name" ;;
    esac
  done
}
