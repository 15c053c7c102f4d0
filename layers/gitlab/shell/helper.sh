# With these functions, the container of a job shares its stages with the two containers of its helper.

# `_left` is the preparation that is left to the job's container: `all`, a `retry` after the helper has failed with
# `_failure` to fetch the sources, or `none`.
_left=all _failure=0

# `_save` and `_load` pass the state between the containers in a file. The last container must also work if the job's
# shell was killed.
_save() { echo "$_archiver $_left $_failure $CI_JOB_STATUS $_began $CI_JOB_STARTED_AT" >"$_files/.state"; }
_load() {
  [ -s "$_files/.state" ] &&
    read -r _archiver _left _failure CI_JOB_STATUS _began CI_JOB_STARTED_AT <"$_files/.state" &&
    export CI_JOB_STARTED_AT
}

# `_borrow_programs FOLDER` begins the helper's first stage. For a job with hooks, that stage runs in the job's image. So
# a hook finds the programs there, and the script finds what it has set up. FOLDER, and with it `_borrowed`, then has the
# helper's programs, and is empty otherwise. The script's own commands use the helper's programs in every image.
_borrow_programs() {
  [ "$1" ] || return 0
  _borrowed=$1
  PATH=$_borrowed:$PATH
  _tools=$PATH
}

# `_prepare_or_leave_retry` fills the project's folder in the helper, and leaves a retry to the job's container if the
# sources cannot be fetched. The image may have what the machine lacks, such as the certificate of the server or the
# settings for a proxy.
_prepare_or_leave_retry() {
  _get_sources
  if _continues || [ "$CI_JOB_STATUS" = canceled ]; then
    _restore
  else
    _left=retry _failure=$_exit _exit=0
    rm -rf "$_project" && mkdir "$_project" || _fail 1
  fi
}

# `_prepare_in_image MARK` does in the job's container what the helper has left to it. The file MARK exists after a retry
# that leaves pointers of Git LFS. Such a retry does not count, because the helper may have failed to fetch exactly these
# files.
_prepare_in_image() {
  case $_left in
    all)
      _get_sources
      _restore
      ;;
    retry)
      if command -v git >/dev/null; then
        echo 'Retrying with the git of the image'
        _get_sources
      else
        _fail "$_failure"
      fi
      [ ! -e "$1" ] || _fail "$_failure"
      _restore
      ;;
  esac
}

# `_print_variables NAME…` prints those of the variables that are set, in the format of `$QUORATE_VARIABLES`.
_print_variables() {
  for _name; do
    eval "_is_set=\${$_name+yes} _value=\${$_name-}"
    [ -z "$_is_set" ] || printf '%s=%s\0' "$_name" "$_value" || return
  done
}
