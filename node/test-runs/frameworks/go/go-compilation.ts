import { quote } from '../../../../src/base/text.ts';
import { UsageError } from '../../../client/usage-error.ts';
import type { Compilation } from '../common/compiled-once.ts';
import { shellWords } from '../common/invocation.ts';

const UNSUPPORTED = /^--?(?:test\.)?(?:c|o|n|exec|list|bench|fuzz|trace|(?:cpu|mem|block|mutex)profile)(?:=|$)/;
const COVERAGE = /^--?cover(?:$|=true|mode|pkg|profile)/;

/** The work folder of the process that uses this path. */
export const OWN_WORK = '/proc/self/fd/7';
/** The profile of the packages without tests, which count as not covered. */
export const UNTESTED = '"$kept/coverage-untested.out"';

/**
 * Binaries contain the paths of their sources, by which tests find their files. With `-trimpath` those would lead
 * nowhere. Linux has a path that leads each worker to its own copy. It also keeps the keys of Go's cache the same.
 */
const PRELUDE = `here=$(pwd -P) work=$_work
[ "$root" = "$work/project" ] || { work="$QUORATE_TEST_IN/work" && mkdir "$work" && ln -s "$root" "$work/project"; } || exit
exec 7<"$work"
if [ -z "$QUORATE_TEST_REAL_PATHS" ] && [ -d ${OWN_WORK}/project ]; then
  cd "${OWN_WORK}/project\${here#"$root"}" || exit
  root=${OWN_WORK}/project
  case $QUORATE_TEST_CACHE in "$work"/*) QUORATE_TEST_CACHE=${OWN_WORK}\${QUORATE_TEST_CACHE#"$work"} ;; esac
fi
export PWD`;

/**
 * `go test -exec` calls this instead of each test binary. Unlike `-c`, that accepts packages with equal base names,
 * omits debug information, and reveals the flags that the binary would get. The main file that Go has generated lies
 * next to the binary, and declares its tests.
 */
const KEEP_BINARY = `set -e
main="\${1%/*}/_testmain.go"
package=$(sed -n 's/.*testdeps.ImportPath = "\\(.*\\)"$/\\1/p' "$main")
[ -n "$package" ] || package=$(go list -e -find .)
kept="$QUORATE_GO_KEPT/$package@"
mkdir -p "$kept"
ln "$1" "$kept" 2>/dev/null || cp "$1" "$kept"
shift
printf '%s\\n' "$@" >"$kept/flags"
printf '%s\\n' "\${PATH%%:*}" >"$kept/tools"
folder=$(pwd -P)/
folder=\${folder#"$QUORATE_GO_ROOT"/}
printf '%s\\n' "$folder." >"$kept/folder"
{
  printf 'package %s\\nfolder %s\\n' "$package" "$folder"
  grep -E '^func (Test|Example|Fuzz)' /dev/null *_test.go | sed 's/^/source /'
  sed -n 's/^[[:space:]]*{"\\([^"]*\\)", _.*/test \\1/p' "$main"
} >"$kept/declared"
printf '%s\\n' "$package" >>"$QUORATE_GO_KEPT/packages"`;

/**
 * Leaves a folder `PACKAGE@` for each line of the file `packages`. The file `broken` has the packages that do not compile
 * or that `go vet` rejects, and `build.log` has the reasons.
 * @throws UsageError
 */
export function compilationOf(program: string, args: readonly string[], goFlags: readonly string[]): Compilation {
  const end = args.findIndex((word) => /^--?args$|^--$/.test(word));
  const own = end === -1 ? [...args] : args.slice(0, end);
  const rest = args.slice(own.length);
  const unsupported = [...goFlags, ...own].find((word) => UNSUPPORTED.test(word));
  if (unsupported !== undefined)
    throw new UsageError(`go test ${unsupported} cannot be split into batches`, 'run it with `quorate run`');
  // Go would resolve the links in the path of the folder.
  const folder = /^--?C(?:=|$)/.test(own[0] ?? '') ? own.splice(0, own[0]?.includes('=') ? 1 : 2).at(-1) : undefined;
  const words = [
    `${quote(program)} test -exec "sh '$QUORATE_TEST_IN/keep'" -json=false $writable`,
    shellWords(own.filter((word) => !/^--?json(?:=|$)/.test(word))),
    ...([...goFlags, ...own].some((word) => COVERAGE.test(word)) ? [`-coverprofile=${UNTESTED}`] : []),
    shellWords(rest),
  ];
  // Go's index of packages trusts the path, size and time of a file, and a cluster gives all files the same time.
  const script = `export GODEBUG="\${GODEBUG:+$GODEBUG,}goindex=0"
writable=
if [ -n "$QUORATE_TEST_CACHE" ]; then
  export GOCACHE="\${GOCACHE:-$QUORATE_TEST_CACHE/build}" GOMODCACHE="\${GOMODCACHE:-$QUORATE_TEST_CACHE/modules}"
  writable=-modcacherw
fi
printf '%s\\n' "$root" >"$kept/places"
: >"$kept/packages"
export QUORATE_GO_ROOT="$here" QUORATE_GO_KEPT="$kept"
${folder === undefined ? '' : `cd -- ${quote(folder.replace(/^--?C=/, ''))} || exit`}
{ ${words.join(' ')} 2>&1; echo $? >"$kept/exit"; } | tee "$kept/build.log"
awk '$1 == "FAIL" && NF > 1 { if ($NF == "failed]") print $2; else other = 1 } END { exit other }' "$kept/build.log" >"$kept/broken" &&
  { [ -s "$kept/broken" ] || [ "$(cat "$kept/exit")" = 0 ]; }`;
  return { prelude: PRELUDE, script, files: { keep: KEEP_BINARY } };
}
