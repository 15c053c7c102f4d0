# `quorate_build_extension MAVEN KEY` compiles the extension unless the cache has it under this key, and sets
# `$_extension` to its folder. Local workers share the build folder, so the classes appear there at once.
quorate_build_extension() {
  _extension=${QUORATE_TEST_CACHE:-$QUORATE_TEST_BUILD}/maven-$2
  [ ! -d "$_extension/classes" ] || return 0
  _home=$(readlink -f "$(command -v "$1")" 2>/dev/null)
  _home=${_home%/bin/mvn}
  if [ ! -f "$_home/bin/m2.conf" ]; then
    _version=$("$1" -B --version) || exit
    _home=$(printf '%s\n' "$_version" | sed -n 's/^Maven home: //p')
  fi
  _compiled=$QUORATE_TEST_IN/extension/classes
  mkdir -p "$_extension" "$_compiled/META-INF/sisu"
  echo QuorateExtension >"$_compiled/META-INF/sisu/javax.inject.Named"
  "${JAVA_HOME:+$JAVA_HOME/bin/}javac" -nowarn -Xlint:-options -proc:none -source 8 -target 8 \
    -cp "$_home/lib/*" -d "$_compiled" "$QUORATE_TEST_IN/QuorateExtension.java" || exit
  mv "$_compiled" "$_extension" 2>/dev/null
}

# `quorate_expire_copied_results` makes copied build results look old, once for each copy. Maven judges its results by
# their times, which copies do not keep. The mark that this was done is in the project, so it disappears when the copy
# is restored. What earlier steps of a script have built is no copy.
quorate_expire_copied_results() {
  [ ! -e target/maven-status/quorate ] || return 0
  set --
  [ -z "$QUORATE_TEST_IN_SCRIPT" ] || set -- ! -newer "$QUORATE_TEST_IN_SCRIPT"
  find . -type f \( -path '*/target/*' -o -name '*.class' \) ! -path '*/src/*' "$@" -exec touch -t 199001010000 {} +
  mkdir -p target/maven-status && : >target/maven-status/quorate
}
