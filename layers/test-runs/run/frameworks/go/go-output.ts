import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import { NOT_STARTED_EXIT_CODES } from '../common/step-files.ts';
import { appendLine, joinResults, type StartedCase, summaryOf, Transcript } from '../common/transcript.ts';
import { GO_WORK_FOLDER_PATH } from './go-command.ts';

const text = z.string().default('');
const EVENT = z.object({ Action: z.string(), Package: text, Test: text, Output: text, Elapsed: z.number().default(0) });
const FRAME = /^ *(?:===|---) (RUN|PAUSE|CONT|NAME|PASS|FAIL|SKIP):? +(\S*)(?: \(([\d.]+)s\))?/;
const ENDS: Readonly<Record<string, CaseResult['status']>> = { pass: 'passed', fail: 'failed', skip: 'skipped' };
const STATUSES: Readonly<Record<string, StartedCase['status']>> = { ...ENDS, pause: 'paused', cont: 'running' };

/**
 * What a package does after a failed test. `-failfast` makes it stop early. Otherwise, a listed test that the package
 * has not run is no real test, or `TestMain` has left it out.
 */
type AfterFailure = 'continues' | 'stops';

/**
 * Reads the output of `go test -json`.
 * @param exitCode null if the process has not ended
 */
export async function readGoEvents(
  tests: readonly Test[],
  lines: AsyncIterable<string>,
  exitCode: number | null,
  afterFailure: AfterFailure,
): Promise<BatchResults> {
  const bySuite = Map.groupBy(tests, ({ suite }) => suite);
  const packages = new Map(bySuite.entries().map(([suite, own]) => [suite, new PackageRun(own, afterFailure)]));
  const ofGo = { output: '' };
  for await (const line of lines) {
    const { data: event } = EVENT.safeParse(parseJsonOrNull(line.replaceAll(`${GO_WORK_FOLDER_PATH}/project/`, '')));
    if (event?.Package) packages.get(event.Package)?.add(event);
    else appendLine(ofGo, event?.Output.trimEnd() ?? line);
  }
  // If this worker lacks Go, its packages get no result, so that another worker runs them.
  const hasGoFailed = exitCode && !NOT_STARTED_EXIT_CODES.includes(exitCode);
  const broken = hasGoFailed ? [...bySuite].filter(([suite]) => packages.get(suite)?.isBroken) : [];
  const ran = [...packages.values()].filter(({ isBroken }) => !isBroken || !exitCode).map((one) => one.results());
  const unbuilt = broken.flatMap(([suite, own]) => {
    const failure = { suite, name: suite, status: 'failed', ms: 0, message: 'Go cannot build it', ...ofGo } as const;
    return own.map(({ id }, at) => [id, { ms: 0, cases: at === 0 ? [failure] : [] }] as const);
  });
  return joinResults([...ran, { results: new Map(unbuilt) }]);
}

/** Collects the events of one package in one run of `go test`. */
class PackageRun {
  readonly #tests: ReadonlyMap<string | null, Test>;
  readonly #afterFailure: AfterFailure;
  readonly #transcript: Transcript;
  readonly #started = new Map<string, StartedCase>();
  #end: { readonly exitCode: number; readonly ms: number } | null = null;
  #hasRunAll = false;
  /** Whether the package's test program could not be built or has not started yet. */
  isBroken = true;

  constructor(tests: readonly Test[], afterFailure: AfterFailure) {
    this.#tests = new Map(tests.map((test) => [test.name, test]));
    this.#afterFailure = afterFailure;
    this.#transcript = new Transcript(tests);
  }

  add({ Action: action, Test: name, Output: output, Elapsed: seconds }: z.infer<typeof EVENT>): void {
    const ms = Math.round(seconds * 1000);
    // A test that the listing has missed must still count, so its cases go to the package's first test in this batch.
    const test = this.#tests.get(name.replace(/\/.*/, '')) ?? this.#tests.values().next().value;
    if (action === 'run' && test !== undefined) this.#started.set(name, this.#transcript.start(test, name));
    const started = this.#started.get(name) ?? null;
    this.#transcript.current = started;
    if (action === 'output') this.#print(output.replace(/\n$/, ''));
    else if (started !== null) {
      started.status = STATUSES[action] ?? started.status;
      started.ms += ms;
      // Only parallel tests pause. Their time is counted separately, because that of their parent does not include it.
      if (action === 'pause') started.isNested = false;
    } else if (name === '' && action in ENDS) this.#end = { exitCode: action === 'fail' ? 1 : 0, ms };
  }

  #print(line: string): void {
    this.isBroken &&= /^FAIL\s\S+ \[\w+ failed\]$/.test(line);
    if (line === 'FAIL' && this.#transcript.current === null) this.#hasRunAll = this.#afterFailure === 'continues';
    else if (!FRAME.test(line)) this.#transcript.print(line);
  }

  /**
   * Returns the results so far. The time of the package is divided among its tests, whose own times may overlap and
   * omit its setup.
   */
  results(): BatchResults {
    const read = this.#transcript.conclude(this.#end?.exitCode ?? null);
    if (this.#end === null) return read;
    const results = new Map(read.results);
    if (this.#end.exitCode === 0 || this.#hasRunAll)
      for (const { id } of this.#tests.values()) results.getOrInsert(id, { ms: 0, cases: [] });
    const ownMs = results.values().reduce((sum, { ms }) => sum + ms, 0);
    const restMs = this.#end.ms - ownMs;
    for (const [id, { ms, cases }] of results)
      results.set(id, { ms: Math.round(ms + restMs * (restMs < 0 ? ms / ownMs : 1 / results.size)), cases });
    return { ...read, results };
  }
}

/**
 * Reads what `go test` prints by itself. Without `-v` or `-json` it names only the failed tests, so such a case is
 * marked as one that a passing retry lacks.
 */
export async function readGoText(lines: AsyncIterable<string>): Promise<readonly CaseResult[]> {
  const cases: CaseResult[] = [];
  const open = new Map<string, { status?: CaseResult['status']; ms: number; output: string }>();
  let current = { output: '' };
  let isVerbose = false;
  const printed = new Map<string, { output: string }>();
  for await (const line of lines) {
    const event = line.startsWith('{"Time"') ? EVENT.safeParse(parseJsonOrNull(line)).data : undefined;
    if (event?.Test) cases.push(...casesOfEvent(event, printed));
    if (event !== undefined) continue;
    const [, action = '', name, seconds] = FRAME.exec(line) ?? [];
    isVerbose ||= action === 'RUN';
    const end = seconds && { status: ENDS[action.toLowerCase()], ms: Math.round(Number(seconds) * 1000) || 0 };
    const suite = /^(?:ok {2}|FAIL)\t(\S+)/.exec(line)?.[1];
    if (name !== undefined) current = Object.assign(open.getOrInsert(name, { ms: 0, output: '' }), end);
    else if (suite === undefined) appendLine(current, line);
    else {
      for (const [own, { status, ...rest }] of open)
        if (status) cases.push({ suite, name: own, status, ...rest, ...(!isVerbose && { outside: true }) });
      open.clear();
      isVerbose = false;
    }
  }
  return cases.map((one) => ({ ...one, ...explainCase(one) }));
}

/**
 * Returns the case that an event of a test ends, if it ends one.
 * @param printed what the running tests have printed so far
 */
function casesOfEvent(event: z.infer<typeof EVENT>, printed: Map<string, { output: string }>): readonly CaseResult[] {
  const key = `${event.Package} ${event.Test}`;
  const own = printed.getOrInsert(key, { output: '' });
  const status = ENDS[event.Action];
  if (status === undefined) {
    if (event.Output !== '' && !FRAME.test(event.Output)) appendLine(own, event.Output.trimEnd());
    return [];
  }
  printed.delete(key);
  return [{ suite: event.Package, name: event.Test, status, ms: Math.round(event.Elapsed * 1000), ...own }];
}

/** Returns the details of a case that has failed or was skipped. */
export function explainCase(
  { suite, name, status, output }: CaseResult,
  others: readonly CaseResult[] = [],
): Partial<CaseResult> {
  // The file and line are removed, so that the summary can group equal reasons.
  const skipReason = status === 'skipped' && reasonIn(output ?? '')?.replace(/^\S+\.go:\d+: /, '');
  if (status !== 'failed') return skipReason ? { message: skipReason } : {};
  const message = output ? reasonIn(output) : 'a subtest failed, or the test failed without a message';
  const levels = name.split('/').map((level) => `^${level.replaceAll(/[\\.+*?()|[\]{}^$]/g, '\\$&')}$`);
  // The parent of a failed subtest gets a pattern that matches nothing, so that a recheck runs its other subtests.
  const isParent = others.some((one) => one.status === 'failed' && one.name.startsWith(`${name}/`));
  return {
    ...(name !== suite && { pattern: isParent ? '^$' : levels.join('/') }),
    ...(message && { message }),
    ...(name === suite ? { selector: [suite], outside: true } : { selector: [suite, '-run', levels.join('/')] }),
  };
}

/**
 * Returns the line that explains a failure. `t.Log` looks like `t.Error`, so the last logged line is the best guess.
 */
function reasonIn(output: string): string | undefined {
  const lines = output.split('\n').map((line) => line.trim());
  const testify = lines.find((line) => /^Error: +\t/.test(line))?.replace(/^Error:/, '');
  const logged = lines.findLast((line) => /^\S+\.go:\d+: \S/.test(line));
  const example = lines[0] === 'got:' ? 'the output of the example differs' : undefined;
  const reason = lines.find((line) => /^(?:panic|fatal error): /.test(line)) ?? testify ?? logged ?? example;
  return reason && summaryOf(reason);
}
