import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { quote } from '../../../../../src/base/text.ts';
import type { Test } from '../../../../../src/testing/test.ts';
import type { Framework, FrameworkRequest, Observer } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { withLogFiles, readExitCode, readStepLines } from '../common/step-files.ts';
import { joinResults, withDetails } from '../common/transcript.ts';
import { GoCommand } from './go-command.ts';
import { type GoPackages, GoSelection, listPackages, listTests, packagesIn } from './go-listing.ts';
import { explainCase, readGoEvents, readGoText } from './go-output.ts';
import { mergeProfiles, SAVE_PROFILE } from './merge-profiles.ts';

/** The most bytes in the names of the tests of one process. Linux allows 128 KiB in one argument. */
const NAMES_BYTES = 64 * 1024;
/**
 * The flags that ask tests to update their golden files. `UPDATE_VARIABLE` matches the variables that do the same. Go
 * defines neither, but suites and libraries agree on these words.
 */
const UPDATE_FLAG = /^--?[\w.-]*(?:update|golden|regen|rewrite|overwrite|record|bless)[\w.-]*(?:$|=(?!false$|0$))/i;
const UPDATE_VARIABLE = /^(?:\w+_)?(?:UPDATE_(?:SNAPS|SNAPSHOTS?|GOLDENS?|GOLDEN_FILES)|GOLDEN_UPDATE|UPDATE)$/;

/**
 * The start time of a batch with an empty cache, with which each further worker compiles the standard library and all
 * dependencies.
 */
const COLD_STARTUP_MS = 20_000;
const NOTE_COLD_CACHE = `[ "$GOCACHE" != "$_work/cache/go-build" ] || [ -d "$GOCACHE-programs" ] || : >"$QUORATE_TEST_OUT/cold"`;
/** A script that writes the `limit` event of plugin-events.ts for `-failfast`. */
const LIMIT_FAILURES = `echo '{"event":"limit","failures":1}' >"$QUORATE_TEST_OUT/events.jsonl"`;

/** With `-count`, Go never reports a cached result. */
const DEFAULT_COUNT = '$([ -n "$QUORATE_TEST_REUSE" ] || echo -count=1)';

const UNDIVIDED_FLAG = /^(?:[con]|exec|overlay|list|bench|fuzz|trace|(?:cpu|mem|block|mutex)profile)$/;

/** One run of `go test`: for whole packages, or for some tests of one package. */
interface Process {
  readonly tests: readonly Test[];
  readonly isWhole: boolean;
}

export async function detectGo(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, split, needsList, isFollowed, env = {} } = request;
  const [program = '', verb, ...args] = command;
  if (verb !== 'test' || (name !== 'go' && !/^go(?:1\.[\w.]+|tip)?$/.test(basename(program)))) return null;
  const go = new GoCommand(program, args, env['GOFLAGS'] || storedFlags(env));
  const observer: Observer = {
    step: (whole) => ({ script: `${go.exports}\nGOFLAGS="$GOFLAGS -v" ${shellWords(whole)}` }),
    readCases: (result) => readGoText(readStepLines(result, 'command.log')),
  };
  expectDivisible(go, observer);
  const isSerial = go.flags.get('p') === '1';
  // In a script, the packages stay one unit instead, because a Go that runs by itself does not name its passed tests.
  if (isSerial && !needsList && !isFollowed) throw new NotDivided('-p 1 asks for one package at a time', observer);
  const selection = new GoSelection(go.flags.get('run'), go.flags.get('skip'));
  const updates =
    args.some((word) => UPDATE_FLAG.test(word)) ||
    Object.entries(env).some(([key, value = '']) => UPDATE_VARIABLE.test(key) && !/^(?:false|0|)$/.test(value));
  const failsFast = go.flags.has('failfast') && !/^(?:0|f|false)$/i.test(go.flags.get('failfast') ?? '');
  const afterFailure = failsFast ? 'stops' : 'continues';
  const writesProfile = isFollowed === true && Boolean(go.flags.get('coverprofile'));
  const seed = Date.now();
  let packages: GoPackages = new Map();
  let isCold = false;
  return {
    name: 'go',
    startupMs: 400,
    usesCache: true,
    ...(split === 'test' && { sharesProcess: true }),
    ...(updates && { updatesFiles: true }),
    list: { script: `${NOTE_COLD_CACHE}\n${failsFast ? LIMIT_FAILURES : ''}\n${listPackages(go)}` },
    configured: () => ({ allowsEmpty: true, ...(isCold && { startupMs: COLD_STARTUP_MS }) }),
    async readList(result) {
      isCold = existsSync(join(result.folder, 'cold'));
      packages = await packagesIn(readStepLines(result, 'list'), selection);
      if (result.exitCode !== 0 || packages.size === 0) throw new NotDivided('Go cannot list its packages', observer);
      return listTests(packages, split).map((test) => (isSerial ? { ...test, unit: 'all packages' } : test));
    },
    run(tests) {
      const scripts = splitIntoProcesses(tests, packages).map((one, at) => scriptOf(one, at, { go, selection, seed }));
      if (writesProfile) scripts.push(SAVE_PROFILE);
      return { script: [go.prelude, 'failed=0', keepingPrograms(go, scripts.join('\n')), 'exit $failed'].join('\n') };
    },
    ...(writesProfile && {
      conclude: (parts) => mergeProfiles(go, parts),
      report: (parts) => mergeProfiles(go, parts),
    }),
    async readResults(batch, result) {
      const parts = await Array.fromAsync(splitIntoProcesses(batch, packages), async ({ tests }, at) =>
        readGoEvents(tests, readStepLines(result, `${at}.log`), await readExitCode(result, `${at}`), afterFailure),
      );
      const read = joinResults(parts);
      return withDetails({ ...read, mayHideError: split === 'test' || 'inUnit' }, (one, id) => {
        const file = packages.get(one.suite)?.get(one.name.replace(/\/.*/, ''));
        return { ...(file && { file }), ...explainCase(one, read.results.get(id)?.cases) };
      });
    },
  };
}

/** Returns the flags that `go env -w` has stored in the user's home folder, which a cluster lacks. */
function storedFlags(env: NodeJS.ProcessEnv): string {
  const options = { cwd: '/', env: { ...env, GOTOOLCHAIN: 'local' }, encoding: 'utf8' } as const;
  const { status, stdout } = spawnSync('go', ['env', 'GOFLAGS'], options);
  return status === 0 ? stdout.trim() : '';
}

function expectDivisible({ flags, packages, mayHidePackages }: GoCommand, observer: Observer): void {
  const flag = flags.keys().find((name) => UNDIVIDED_FLAG.test(name));
  if (flag !== undefined) throw new NotDivided(`it has the flag -${flag}`, observer);
  if (mayHidePackages || packages.some((word) => word.endsWith('.go')))
    throw new NotDivided('it does not begin with packages', observer);
}

function splitIntoProcesses(batch: readonly Test[], packages: GoPackages): readonly Process[] {
  const { whole = [], partial = [] } = Object.groupBy(
    Map.groupBy(batch, ({ suite }) => suite),
    ([suite, tests]) => (tests.length >= (packages.get(suite)?.size ?? Infinity) ? 'whole' : 'partial'),
  );
  const narrowed = partial.flatMap(([, tests]) => {
    let bytes = 0;
    const parts = Map.groupBy(tests, ({ name }) => Math.floor((bytes += Buffer.byteLength(`${name}|`)) / NAMES_BYTES));
    return Array.from(parts.values(), (part) => ({ tests: part, isWhole: false }));
  });
  return whole.length === 0 ? narrowed : [{ tests: whole.flatMap(([, tests]) => tests), isWhole: true }, ...narrowed];
}

/**
 * Wraps a script, and sets `$_programs` to a folder in the cache. Go does not link a program again if the one there has
 * its build id, which saves half the time of a short suite. That needs Go 1.21, and is off with cgo, because the id
 * does not cover the libraries that cgo links.
 */
function keepingPrograms(go: GoCommand, script: string): string {
  const unsupportedTemplate =
    '{{if or (lt (len context.ReleaseTags) 21) (and (not .Standard) (or .CgoFiles .SwigFiles .SwigCXXFiles))}}x{{end}}';
  return `quorate_open_programs ${go.list('-deps -test', unsupportedTemplate)}\n${script}\nquorate_close_programs`;
}

function scriptOf(
  { tests, isWhole }: Process,
  index: number,
  { go, selection, seed }: { readonly go: GoCommand; readonly selection: GoSelection; readonly seed: number },
): string {
  const count = go.flags.get('count');
  const flags = ['-json', count === undefined ? DEFAULT_COUNT : `-count=${quote(count)}`];
  if (!isWhole) flags.push(`-run=${quote(selection.narrowTo(tests.flatMap(({ name }) => name ?? [])))}`);
  // Go follows the first alternative that matches, so parents precede their subtests.
  const omits = tests.flatMap((test) => test.omits ?? []).toSorted();
  if (omits.length > 0) flags.push(`-skip=${quote([go.flags.get('skip') || [], omits].flat().join('|'))}`);
  // All batches use one seed, because a retry in another order would hide a failure that shuffling has found.
  if (go.flags.get('shuffle') === 'on') flags.push(`-shuffle=${seed}`);
  if (go.flags.entries().some(([name, value]) => name.startsWith('cover') && value !== 'false'))
    flags.push(`-coverprofile="$QUORATE_TEST_OUT/coverage-${index}.out"`);
  const packages = [...new Set(tests.map(({ suite }) => suite))];
  // The programs are cached only if their names differ, because Go rejects equal names in one output folder.
  const names = new Set(packages.map((path) => basename(path.replace(/\/v(?![01]$)\d+$/, ''))));
  if (names.size === packages.length) flags.push('${_programs:+"-o=$_programs/"}');
  // With `-o`, Go no longer strips debug information by itself, so we ask for that.
  if (!go.flags.has('ldflags')) flags.push('${_programs:+"-ldflags=-s -w"}');
  return `${withLogFiles(go.test(packages, flags), `${index}`)} || failed=$?`;
}
