import { basename } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import type { BatchResults, CaseResult, Test } from '../../../../src/testing/test.ts';
import { claimedInTurn, compileStep, timed, withCompiled, withTimeOfProgram } from '../common/compiled-once.ts';
import type { Framework, FrameworkRequest, StepResult } from '../common/framework.ts';
import { readExitCode, readStepLines, listedLines, logged } from '../common/step-files.ts';
import { combined, type StartedCase, summaryOf, Transcript, withDetails } from '../common/transcript.ts';
import { compilationOf, OWN_WORK, UNTESTED } from './go-compilation.ts';
import { type GoPackage, GoSelection, LIST_PACKAGES, packagesIn, listTests } from './go-listing.ts';

/** The names of the tests of one process. Linux allows 128 KiB in one argument. */
const NAMES_BYTES = 64 * 1024;
/** Go has no such flag or variable, but suites and libraries agree on these words. */
const UPDATE_FLAG = /^--?[\w.-]*(?:update|golden|regen|rewrite|overwrite|record|bless)[\w.-]*(?:$|=(?!false$|0$))/i;
const UPDATE_VARIABLE = /^(?:\w+_)?(?:UPDATE_(?:SNAPS|SNAPSHOTS?|GOLDENS?|GOLDEN_FILES)|GOLDEN_UPDATE|UPDATE)$/;

/** `run_package PACKAGE PROFILE FLAGS…` runs a kept binary as `go test` would. Its FLAGS override those of the user. */
const RUN_PACKAGE = `run_package() (
  kept="$kept/$1@" profile=$2
  shift 2
  own=$#
  while IFS= read -r flag; do
    case $flag in
      -test.v | -test.v=* | -test.gocoverdir=* | -test.outputdir=*) ;;
      -test.run=*) [ "$own" -gt 1 ] || set -- "$@" "$flag" ;;
      -test.shuffle=on) set -- "$@" "-test.shuffle=$seed" ;;
      -test.coverprofile=*) set -- "$@" "-test.coverprofile=$QUORATE_TEST_OUT/$profile" ;;
      *) set -- "$@" "$flag" ;;
    esac
  done <"$kept/flags"
  IFS= read -r tools <"$kept/tools" && PATH="$tools:$PATH"
  IFS= read -r folder <"$kept/folder" && cd -- "$folder" && exec "$kept"/*.test "$@"
)
[ ! -f ${UNTESTED} ] || cp ${UNTESTED} "$QUORATE_TEST_OUT"`;

/** `show_errors PACKAGE` prints why it is broken. If the log has no part for it, the cause is in one that it imports. */
const SHOW_ERRORS = `show_errors() {
  awk -v own="$1" '/^# / && $2 !~ /^\\[/ { shown = $2 == own || $2 == own "_test" }
    /^(ok |FAIL|\\?)/ { next }
    { all = all $0 "\\n"; if (shown) part = part $0 "\\n" }
    END { printf "%s", part == "" ? all : part }' "$kept/build.log"
  return 1
}`;

/** With `-test.v=test2json`, this character distinguishes the lines of the package `testing` from those of tests. */
const MARKER = '\u0016';
const EVENT = /^\s*(?:===|---) (?<action>[A-Z]+):? *(?<name>\S*)(?: \((?<seconds>[\d.]+)s\))?/;
const STATUSES: Readonly<Record<string, StartedCase['status']>> = {
  PAUSE: 'paused',
  CONT: 'running',
  PASS: 'passed',
  FAIL: 'failed',
  SKIP: 'skipped',
};

/** One run of the binary of a package. */
interface Process {
  readonly suite: string;
  readonly tests: readonly Test[];
  readonly isWhole: boolean;
}

/** What the listing has found. It has the flags as Go has understood them, including those from GOFLAGS. */
interface Listing {
  readonly selection: GoSelection;
  readonly packages: ReadonlyMap<string, GoPackage>;
}

export async function detectGo({ command, name, split, env = {} }: FrameworkRequest): Promise<Framework | null> {
  const [program = '', verb, ...args] = command;
  if (verb !== 'test' || (name !== 'go' && !/^go(?:1\.[\w.]+|tip)?$/.test(basename(program)))) return null;
  const goFlags = env['GOFLAGS']?.split(/\s+/) ?? [];
  const compilation = compilationOf(program, args, goFlags);
  const updates =
    args.some((word) => UPDATE_FLAG.test(word)) ||
    Object.entries(env).some(([key, value = '']) => UPDATE_VARIABLE.test(key) && !/^(?:false|0|)$/.test(value));
  // A retry in another order would hide the failure that shuffling has found.
  const functions = `seed=${Date.now()}\n${RUN_PACKAGE}\n${SHOW_ERRORS}`;
  let listing: Listing = { selection: new GoSelection([]), packages: new Map() };
  return {
    name: 'go',
    startupMs: 50,
    ...(split === 'test' ? { sharesProcess: true } : { claimsUnits: true }),
    ...(updates && { updatesFiles: true }),
    build: compileStep(compilation),
    buildsOutsideProject: true,
    list: LIST_PACKAGES,
    configured: () => ({ allowsEmpty: true }),
    async readList(result) {
      const selection = new GoSelection(await Array.fromAsync(readStepLines(result, 'flags')));
      listing = { selection, packages: packagesIn(await listedLines(result), selection) };
      return listTests(listing.packages, split);
    },
    run(tests) {
      const commands = splitIntoProcesses(tests, listing).map((one, at) => ({
        ...one,
        script: processScript(one, at, listing),
      }));
      const scripts = Array.from(Map.groupBy(commands, ({ suite }) => suite).values(), (ofPackage) =>
        ofPackage.map(({ script }) => script).join(' || failed=1\n'),
      );
      return withCompiled(
        compilation,
        `${functions}\n${split === 'test' ? scripts.join('\n') : claimedInTurn(scripts)}`,
      );
    },
    readResults: async (tests, result) =>
      combined(
        await Array.fromAsync(splitIntoProcesses(tests, listing), (one, at) => readProcess(one, at, result, listing)),
      ),
  };
}

function splitIntoProcesses(batch: readonly Test[], { packages }: Listing): readonly Process[] {
  return [...Map.groupBy(batch, ({ suite }) => suite)].flatMap(([suite, tests]): readonly Process[] => {
    if (tests.length >= (packages.get(suite)?.names.length ?? Infinity)) return [{ suite, tests, isWhole: true }];
    let bytes = 0;
    const parts = Map.groupBy(tests, ({ name }) => Math.floor((bytes += Buffer.byteLength(`${name}|`)) / NAMES_BYTES));
    return Array.from(parts.values(), (part) => ({ suite, tests: part, isWhole: false }));
  });
}

function processScript({ suite, tests, isWhole }: Process, at: number, { selection, packages }: Listing): string {
  if (packages.get(suite)?.isBroken) return logged(`show_errors ${quote(suite)}`, String(at));
  const narrowed = isWhole ? '' : `-test.run=${quote(selection.narrowTo(tests.flatMap(({ name }) => name ?? [])))}`;
  return timed(`run_package ${quote(suite)} coverage-${at}.out -test.v=test2json ${narrowed}`, String(at));
}

async function readProcess(
  { suite, tests, isWhole }: Process,
  at: number,
  result: StepResult,
  { packages }: Listing,
): Promise<BatchResults> {
  const exitCode = await readExitCode(result, String(at));
  const read = (await readGoOutput(tests, readStepLines(result, `${at}.log`))).conclude(exitCode);
  const results = new Map(read.results);
  // `TestMain` may decide not to run them.
  if (exitCode === 0) for (const { id } of tests) results.getOrInsert(id, { ms: 0, cases: [] });
  const detailed = withDetails({ ...read, results }, (one) => caseDetails(one, packages.get(suite)));
  return isWhole ? await withTimeOfProgram(detailed, result, String(at)) : detailed;
}

function caseDetails({ suite, name, status, output }: CaseResult, listed: GoPackage | undefined): Partial<CaseResult> {
  const levels = name.split('/');
  const file = listed?.files.get(levels[0] ?? '');
  if (status !== 'failed') return { ...(file && { file }) };
  const message = output === undefined ? 'a subtest failed, or the test failed without a message' : reasonIn(output);
  const pattern = levels.map((level) => `^${level.replaceAll(/[\\.+*?()|[\]{}^$]/g, '\\$&')}$`).join('/');
  return {
    ...(file && { file }),
    ...(message && { message }),
    ...(name === suite ? { selector: [suite], outside: true } : { selector: [suite, '-run', pattern] }),
  };
}

/** Reads what a test binary has printed. `go tool test2json` does the same, but workers need not have Go. */
export async function readGoOutput(tests: readonly Test[], lines: AsyncIterable<string>): Promise<Transcript> {
  const transcript = new Transcript(tests);
  const byName = new Map(tests.map((test) => [test.name, test]));
  const started = new Map<string, StartedCase>();
  for await (const line of lines) {
    const [text = '', ...events] = line.split(MARKER);
    if (text !== '' || events.length === 0) transcript.print(text.replaceAll(`${OWN_WORK}/project/`, ''));
    for (const event of events) {
      const { action = '', name = '', seconds = '0' } = EVENT.exec(event)?.groups ?? {};
      const test = byName.get(name.replace(/\/.*/, ''));
      if (action === 'RUN' && test !== undefined) started.set(name, transcript.start(test, name));
      const one = started.get(name) ?? null;
      // A panic, and the difference in the output of an example, follow the line with the failure.
      transcript.current = action === 'PASS' || action === 'SKIP' ? null : one;
      if (one !== null) update(one, action, Number(seconds));
    }
  }
  return transcript;
}

/** The line that explains a failure. `t.Log` looks like `t.Error`, so the last one is the best guess. */
function reasonIn(output: string): string | undefined {
  const lines = output.split('\n').map((line) => line.trim());
  const testify = lines.find((line) => /^Error: +\t/.test(line))?.replace(/^Error:/, '');
  const compiler = lines.find((line) => /^\S+\.go:\d+:\d+: /.test(line));
  const logged = lines.findLast((line) => /^\S+\.go:\d+: \S/.test(line));
  const example = lines[0] === 'got:' ? 'the output of the example differs' : undefined;
  const reason =
    lines.find((line) => /^(?:panic|fatal error): /.test(line)) ?? testify ?? logged ?? compiler ?? example;
  return reason && summaryOf(reason);
}

function update(one: StartedCase, action: string, seconds: number): void {
  one.status = STATUSES[action] ?? one.status;
  one.ms += Math.round(seconds * 1000);
  // The time of a test does not include its parallel subtests.
  if (action === 'PAUSE') one.isNested = false;
}
