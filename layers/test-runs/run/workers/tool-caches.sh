# The functions that connect tools to the cache of a job. All but `quorate_pass_on` run in the work folder.
# shellcheck disable=SC2154 # The script of the step sets `_work`, `_cache` and `_first_home`.

# `quorate_export_caches` points tools to the cache and the home folder. Java needs its own variables, because it
# ignores `$HOME`. Go's index of packages is off, as it trusts the size and time of a file, which do not show every
# change.
quorate_export_caches() {
  export QUORATE_TEST_CACHE="$_cache"
  export GOCACHE="${GOCACHE:-$_cache/go-build}" GODEBUG="${GODEBUG:+$GODEBUG,}goindex=0"
  export npm_config_cache="${npm_config_cache:-${NPM_CONFIG_CACHE:-$_cache/npm}}"
  export npm_config_logs_dir="${npm_config_logs_dir:-$_work/npm-logs}"
  export PIP_CACHE_DIR="${PIP_CACHE_DIR:-$_cache/pip}"
  export UV_CACHE_DIR="${UV_CACHE_DIR:-$_cache/uv}" UV_LINK_MODE="${UV_LINK_MODE:-copy}"
  export GRADLE_USER_HOME="${GRADLE_USER_HOME:-$HOME/.gradle}" MAVEN_USER_HOME="${MAVEN_USER_HOME:-$HOME/.m2}"
  case $HOME in
    *' '*) ;;
    *) export MAVEN_OPTS="-Dmaven.repo.local=$HOME/.m2/repository $MAVEN_OPTS" ;;
  esac
}

# `quorate_set_up_caches FUNCTION...` creates the folders of the tools and calls the functions, once in each job. Go's
# cached test results are marked as expired, so that tests run unless `quorate_allow_reuse` decides otherwise.
quorate_set_up_caches() {
  [ ! -e "$_cache.ready" ] || return 0
  mkdir -p "$_cache/go-build" home/.cargo home/.gradle home/.m2
  echo 9000000000000000000 >"$_cache/go-build/testexpire.txt"
  while [ $# != 0 ]; do
    "$1"
    shift
  done
  : >"$_cache.ready"
} 2>/dev/null

# `quorate_link_image` links what the image has for Cargo, Gradle and Maven into the home folder.
quorate_link_image() {
  for _tool in .cargo .gradle .m2; do
    for _part in "$_first_home/$_tool"/*; do
      [ ! -e "$_part" ] || ln -s "$_part" "home/$_tool"
    done
  done
}

# `_link FOLDER... PARENT` creates the folders, and links to them in the parent.
_link() { mkdir -p "$@" && ln -s "$@"; }

# `quorate_link_cache` links the download folders of Cargo, Gradle and Maven to the cache. Settings, credentials and
# installed programs are not cached. Neither is Gradle's build cache, which holds the results of tests.
quorate_link_cache() {
  _link "$_cache/cargo/registry" "$_cache/cargo/git" home/.cargo
  _link "$_cache/gradle/caches" "$_cache/gradle/wrapper" "$_cache/gradle/jdks" home/.gradle
  rm -rf "$_cache"/gradle/caches/build-cache-*
  _link "$_cache/m2/repository" "$_cache/m2/wrapper" home/.m2
  quorate_clean_repository "$_cache/m2/repository"
}

# `quorate_expire_go_builds` empties Go's cache if the C files of a project with Go differ from those that it was filled
# with. Go does not notice a change of a header outside of a package's folder, and all copies have the same path.
quorate_expire_go_builds() {
  [ -n "$(find project \( -name .git -o -name node_modules \) -prune -o -name go.mod -print)" ] || return 0
  _sums=$(quorate_find_c_files project -exec cksum {} + | LC_ALL=C sort)
  [ "$_sums" != "$(cat "$_cache/go-c-files")" ] || return 0
  rm -rf "$_cache"/go-build/[0-9a-f][0-9a-f] "$_cache/go-build-programs" || exit
  printf '%s\n' "$_sums" >"$_cache/go-c-files"
}

# `_find_untimed ARGUMENT...` prints the files of the project that still have the time of all inputs, as dependencies and
# the files of `--prepare` do. The arguments of `find` name further folders to skip.
_find_untimed() {
  find project \( -name .git "$@" \) -prune -o -type f -newer "$_cache.before" ! -newer "$_cache.inputs" -print
}

# `quorate_allow_reuse` lets a run with `--reuse` use the results of Go and the transforms of jest. Both trust the times
# of files, so it does nothing if a source has no time of its own. For Go, that includes the files of dependencies,
# because its tests can read them.
quorate_allow_reuse() {
  [ -n "$QUORATE_TEST_REUSE" ] || return 0
  TZ=UTC0 touch -t 199912312359.59 "$_cache.before" && TZ=UTC0 touch -t 200001010000.00 "$_cache.inputs" || return 0
  _untimed=$(_find_untimed -o -name node_modules -o -name site-packages -o -name '*venv') && [ -z "$_untimed" ] || return 0
  _untimed=$(_find_untimed) && [ -z "$_untimed" ] && rm -f "$_cache/go-build/testexpire.txt"
  # Only a sandbox or an image has the same paths in each run, and a temporary folder of its own.
  if [ "$_work" = /quorate/work ] && _user=$(node -p 'process.getuid().toString(36)'); then
    mkdir -p "$_cache/jest" && ln -s "$_cache/jest" "${TMPDIR:-/tmp}/jest_$_user"
    find "$_cache/jest" -type f \( -mtime +6 -o ! -path '*/jest-transform-cache-*' \) -exec rm -f {} +
  fi
  : >"$_cache.reused"
}

# `quorate_clean_repository FOLDER` cleans Maven's repository: what `mvn install` has left there would stand in for the
# sources of this run, and a failed download would not be tried again. So a file stays only if it has the checksum of
# its download. A complete install may write checksums too, but is recognized because it names no repository for its
# files.
quorate_clean_repository() {
  find "$1" -name _remote.repositories -exec grep -l '>=$' {} + |
    while IFS= read -r _file; do rm -rf "${_file%/*}"; done
  find "$1" \( -name '*-SNAPSHOT' -o -name maven-metadata-local.xml \) -prune -exec rm -rf {} + -o \
    -type f ! -name '*.sha1' ! -name _remote.repositories \
    -exec "$(command -v sha1sum || command -v shasum || echo rm)" {} + |
    while read -r _sum _file; do
      _known=
      read -r _known <"$_file.sha1"
      case $_known in
        *"$_sum"*) ;;
        *) rm -f "$_file" ;;
      esac
    done
}

# `quorate_pass_on` gives workers a copy of what the preparing job has changed in its image. It removes the logs of
# Gradle, which may contain the environment.
quorate_pass_on() {
  rm -rf "$_work/home/.gradle/daemon"
  for _part in "$_work"/home/.cargo/* "$_work"/home/.gradle/* "$_work"/home/.m2/*; do
    _from=$_first_home${_part#"$_work/home"}
    # shellcheck disable=SC3013 # dash, bash and BusyBox have `-ef`.
    if [ -L "$_part" ] && [ "$_part" -ef "$_from" ] && rm "$_part"; then
      [ -z "$(find -H "$_from" -newer "$_cache.ready")" ] || cp -RH "$_from" "$_part" || exit 1
    fi
  done
}
