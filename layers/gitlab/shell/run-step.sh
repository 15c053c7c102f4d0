# `_run FOLDER TEXT` runs a step in a shell of its own with the variables of the job, until a command fails, and sets
# `_code`. It must not be called in a condition, where the shell would ignore failures.
_run() {
  (
    _text=$2
    cd "$1" || exit 1
    set --
    command set -o pipefail 2>/dev/null || :
    set -e
    _variables
    eval "$_text"
  )
  _code=$?
}
