# The script of a job begins with this code, which tracks the job's result and finds out where it runs.

# `_exit` is the result so far, and `_fail CODE` records the first failure. `_archiver` says who archives the files: the
# shell of the `job`, its `helper`, or `none`. The cluster cancels a job with TERM, but a user may send any of the
# trapped signals.
_tools=$PATH _exit=0 _archiver=job _borrowed=
export CI_JOB_STATUS=running
_fail() { [ "$_exit" != 0 ] || _exit=$1; }
_continues() { [ "$_exit" = 0 ]; }
trap 'CI_JOB_STATUS=canceled; _fail 1' TERM INT QUIT HUP USR1 USR2 WINCH

# `_settle_status` sets the status that `after_script` sees, unless the job was canceled or has timed out.
_settle_status() {
  if [ "$CI_JOB_STATUS" = running ]; then
    if _continues; then CI_JOB_STATUS=success; else CI_JOB_STATUS=failed; fi
  fi
}

# `_find_folders BUILDS PROJECT FILES` sets the paths of the job's folders. BUILDS and FILES are names in the current
# folder, which is the work folder `_root`. PROJECT is the path below BUILDS, and begins with a slash.
#
# The job sees its project at `_seen`. The script moves and links files through `_project`, because Linux does neither
# between two mounts. `_temp` is the job's temporary folder, and `_files` that of the script. Both contain secrets, so
# other users may open them only where the job is isolated.
_find_folders() {
  _root=$PWD
  # shellcheck disable=SC3013 # Every shell has `-ef`.
  if [ "/$1" -ef "$1" ]; then _builds=/$1 _umask=0; else _builds=$_root/$1 _umask=77; fi
  _project=$_root/$1$2 _seen=$_builds$2 _files=$_root/$3
  _temp=$_seen.tmp
  export CI_BUILDS_DIR="$_builds" CI_PROJECT_DIR="$_seen"
  export RUNNER_TEMP_PROJECT_DIR="$_temp" GITLAB_ENV="$_temp/gitlab_runner_env"
}

# `_begin` notes when the job has started, and creates its folders.
_begin() {
  { _now=$(date -u '+%s %Y-%m-%dT%H:%M:%SZ'); } 2>/dev/null
  _began=${_now%% *}
  export CI_JOB_STARTED_AT="${_now#* }"
  [ -d "$_project" ] || mkdir -p "$_project" || return
  (umask "$_umask" && mkdir -p "$_files" "$_temp" && : >"$GITLAB_ENV")
}

# `_find_platform` names the system and the processor as Go does.
_find_platform() {
  { read -r _arch </proc/sys/kernel/arch && _uname="Linux $_arch" || _uname=$(uname -sm); } 2>/dev/null
  case $_uname in Linux*) _system=linux/ ;; Darwin*) _system=darwin/ ;; *) _system= ;; esac
  case $_uname in *x86_64) _arch=amd64 ;; *aarch64) _arch=arm64 ;; *) _arch=${_uname#* } ;; esac
  export CI_RUNNER_EXECUTABLE_ARCH="$_system$_arch"
}
