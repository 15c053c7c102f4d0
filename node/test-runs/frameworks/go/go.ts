import { basename } from 'node:path';
import { quote } from '../../../../src/base/quote.ts';
import type { BatchResults, Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest, Step, StepResult } from '../common/framework.ts';
import { exitCodeOf, linesOf, listedLines, logged } from '../common/step-files.ts';
import { readGoOutput } from './go-output.ts';
import { GoSelection } from './go-selection.ts';

/** The names of the tests of one process. Linux allows 128 KiB in one argument. */
const NAMES_BYTES = 16 * 1024;
const UNSUPPORTED = /^--?(?:test\.)?(?:c|o|n|exec|list|bench|fuzz|trace|(?:cpu|mem|block|mutex)profile)(?:=|$)/;
const TEST_NAME = /^(?:Test|Example|Fuzz)(?!\p{Ll})[\p{L}\p{N}_]*$/u;
const PACKAGE_HEADING = 'quorate-package ';
const DECLARED = 'quorate-declared ';

/**
 * `go test -exec` calls this instead of each test binary. Unlike `-c`, that accepts packages with equal base names,
 * omits debug information, and reveals the flags that the binary would get. The main file that Go has generated lies
 * next to the binary, and declares its tests.
 */
const KEEP_BINARY = `set -e
package=$(go list -e -find .)
kept="$QUORATE_TEST_BUILD/$package@"
mkdir -p "$kept"
ln "$1" "$kept" 2>/dev/null || cp "$1" "$kept"
sed -n 's/^[[:space:]]*{"\\([^"]*\\)", _.*/${DECLARED}\\1/p' "\${1%/*}/_testmain.go" >"$kept/declared" || :
shift
printf '%s\\n' "$@" >"$kept/flags"
folder=$(pwd -P)/
printf '%s\\n' "\${folder#"$QUORATE_GO_ROOT"/}." >"$kept/folder"
printf '%s\\n' "$package" >>"$QUORATE_TEST_BUILD/packages"`;

/** `run_package PACKAGE PROFILE FLAGS…` runs a kept binary in the folder of its package. */
const RUN_PACKAGE = `run_package() (
  kept="$QUORATE_TEST_BUILD/$1@" profile=$2
  shift 2
  while IFS= read -r flag; do
    case $flag in
      -test.run=* | -test.v=* | -test.gocoverdir=* | -test.outputdir=*) ;;
      -test.coverprofile=*) set -- "$@" "-test.coverprofile=$QUORATE_TEST_OUT/$profile" ;;
      *) set -- "$@" "$flag" ;;
    esac
  done <"$kept/flags"
  IFS= read -r folder <"$kept/folder" && cd -- "$folder" && exec "$kept"/*.test "$@"
)`;

const LIST = `${RUN_PACKAGE}
for package in $(sort "$QUORATE_TEST_BUILD/packages"); do
  printf '\\n%s\\n' "${PACKAGE_HEADING}$package" >>"$QUORATE_TEST_OUT/list"
  cat "$QUORATE_TEST_BUILD/$package@/declared" >>"$QUORATE_TEST_OUT/list"
  run_package "$package" unused -test.list=. >>"$QUORATE_TEST_OUT/list" || { tail "$QUORATE_TEST_OUT/list"; exit 1; }
done
[ -z "$package" ] || cp "$QUORATE_TEST_BUILD/$package@/flags" "$QUORATE_TEST_OUT"`;

/** The profile of the packages without tests, which count as not covered. */
const UNTESTED = '"$QUORATE_TEST_BUILD/coverage-untested.out"';

/** One run of the binary of a package. */
interface Process {
  readonly suite: string;
  readonly tests: readonly Test[];
}

export async function detectGo({ command, name }: FrameworkRequest): Promise<Framework | null> {
  const [program = '', verb, ...args] = command;
  if (verb !== 'test' || (name !== 'go' && !/^go(?:1\.[\w.]+|tip)?$/.test(basename(program)))) return null;
  // The listing has the flags as Go has understood them, including those from GOFLAGS.
  let selection = new GoSelection([]);
  return {
    name: 'go',
    startupMs: 50,
    build: buildStep(program, args),
    buildsOutsideProject: true,
    list: { script: LIST },
    async readList(result) {
      selection = new GoSelection(await Array.fromAsync(linesOf(result, 'flags')));
      return testsIn(await listedLines(result), selection);
    },
    run: (tests) => runStep(tests, selection),
    readResults,
  };
}

function buildStep(program: string, args: readonly string[]): Step {
  const end = args.findIndex((word) => /^--?args$|^--$/.test(word));
  const own = end === -1 ? args : args.slice(0, end);
  const unsupported = own.find((word) => UNSUPPORTED.test(word));
  if (unsupported !== undefined)
    throw new UsageError(`go test ${unsupported} cannot be split into batches`, 'run it with `quorate run`');
  const words = [
    ...[program, 'test', ...own.filter((word) => word !== '-json')].map(quote),
    `-exec "sh '$QUORATE_TEST_IN/keep'" $portable`,
    ...(own.some((word) => /^--?cover(?:$|mode|pkg|profile)/.test(word)) ? [`-coverprofile=${UNTESTED}`] : []),
    ...args.slice(own.length).map(quote),
  ];
  // Each job has another path, which is a part of the keys of Go's cache unless it is trimmed.
  const script = `portable=
if [ -n "$QUORATE_TEST_CACHE" ]; then
  export GOCACHE="\${GOCACHE:-$QUORATE_TEST_CACHE/build}" GOMODCACHE="\${GOMODCACHE:-$QUORATE_TEST_CACHE/modules}"
  portable='-trimpath -modcacherw'
fi
: >"$QUORATE_TEST_BUILD/packages"
QUORATE_GO_ROOT=$(pwd -P) ${words.join(' ')}`;
  return { script, files: { keep: KEEP_BINARY } };
}

function testsIn(lines: readonly string[], selection: GoSelection): readonly Test[] {
  const tests: Test[] = [];
  let [suite, declared] = ['', new Set<string>()];
  for (const line of lines) {
    if (line.startsWith(PACKAGE_HEADING)) [suite, declared] = [line.slice(PACKAGE_HEADING.length), new Set()];
    else if (line.startsWith(DECLARED)) declared.add(line.slice(DECLARED.length));
    else {
      const name = nameIn(line, declared);
      if (TEST_NAME.test(name) && selection.has(name))
        tests.push({ id: `${suite}.${name}`, suite, name, group: suite });
    }
  }
  return tests;
}

/** `TestMain` and `init` print into the listing too, also without a line break. Empty: the line names no test. */
function nameIn(line: string, declared: ReadonlySet<string>): string {
  if (declared.size === 0) return line;
  const endings = line.matchAll(/Test|Example|Fuzz|Benchmark/g).map(({ index }) => line.slice(index));
  return endings.find((ending) => declared.has(ending)) ?? '';
}

function processesOf(tests: readonly Test[]): readonly Process[] {
  return [...Map.groupBy(tests, ({ suite }) => suite)].flatMap(([suite, all]) => {
    let bytes = 0;
    const parts = Map.groupBy(all, ({ name }) => Math.floor((bytes += Buffer.byteLength(`${name}|`)) / NAMES_BYTES));
    return Array.from(parts.values(), (part) => ({ suite, tests: part }));
  });
}

function runStep(batch: readonly Test[], selection: GoSelection): Step {
  const commands = processesOf(batch).map(({ suite, tests }, at) => {
    const pattern = selection.narrowTo(tests.flatMap(({ name }) => name ?? []));
    const flags = `-test.v=test2json -test.parallel=1 -test.run=${quote(pattern)}`;
    return logged(`run_package ${quote(suite)} coverage-${at}.out ${flags}`, String(at));
  });
  return {
    script: [RUN_PACKAGE, `[ ! -f ${UNTESTED} ] || cp ${UNTESTED} "$QUORATE_TEST_OUT"`, ...commands].join('\n'),
  };
}

async function readResults(batch: readonly Test[], result: StepResult): Promise<BatchResults> {
  const parts = await Array.fromAsync(processesOf(batch), async ({ tests }, at) => {
    const transcript = await readGoOutput(tests, linesOf(result, `${at}.log`));
    return transcript.conclude(await exitCodeOf(result, String(at)));
  });
  const [unfinished] = parts.flatMap((part) => part.unfinished ?? []);
  const error = parts.flatMap((part) => part.error ?? []).join('\n');
  return {
    results: new Map(parts.flatMap(({ results }) => [...results])),
    ...(unfinished && { unfinished }),
    ...(error && { error }),
  };
}
