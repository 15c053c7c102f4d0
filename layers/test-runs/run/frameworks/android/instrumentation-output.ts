import { type CaseResult, qualifiedName } from '../../../../../src/testing/test.ts';
import { appendLine } from '../common/transcript.ts';

const LINE = /^INSTRUMENTATION_(STATUS_CODE|STATUS|RESULT|CODE|FAILED|ABORTED): (.*)$/s;
const STARTED = '1';
const IN_PROGRESS = '2';
const RESULT_OK = '-1';
/** The heading of a failure in the summary of JUnit, if it names a class and no method. */
const FAILED_CLASS = /(?<=^\d+\) )[^\s()]+$/gm;
/** The result for each status code that ends a test. Any other code ends it with a failure. */
const ENDINGS: ReadonlyMap<string, CaseResult['status']> = new Map([
  ['0', 'passed'],
  ['-3', 'skipped'],
  ['-4', 'skipped'],
]);

/**
 * The fields that the worker adds to a status: its time of arrival in seconds, and the folder with its logcat and
 * screenshot.
 */
export const ADDED_FIELDS = { time: 'quorate.time', capture: 'quorate.capture' } as const;
/** The name under which a runner reports a whole class, as when `@BeforeClass` fails. */
export const WHOLE_CLASS = 'null';

/** A test as the output of an instrumentation reports it. */
export interface ReportedTest {
  readonly suite: string;
  readonly name: string;
  readonly startMs: number;
  status: CaseResult['status'] | 'running';
  ms: number;
  stack: string;
  capture?: string | undefined;
}

export interface InstrumentationOutput {
  readonly tests: readonly ReportedTest[];
  /** How many tests the runner has announced. */
  readonly announced: number;
  /**
   * The classes that JUnit's summary names as failed. Old runners send no status if `@BeforeClass` fails after another
   * class has run.
   */
  readonly failedClasses: ReadonlySet<string>;
  /** What went wrong with the instrumentation, or null if it has run to its end. */
  readonly problem: string | null;
  /** Whether the instrumentation was aborted or has no result code. If so, the app may not have caused `problem`. */
  readonly isCutOff: boolean;
  /** The folder with the logcat and screenshot that were captured after the instrumentation, if it did not end well. */
  readonly capture: string | undefined;
}

type Fields = Map<string, { output: string }>;

/**
 * Parses what `am instrument -r` has printed so far. Only this output counts, because the exit code is 0 even after a
 * crash.
 */
export async function parseInstrumentation(
  lines: AsyncIterable<string> | Iterable<string>,
): Promise<InstrumentationOutput> {
  const tests: ReportedTest[] = [];
  const latest = new Map<string, ReportedTest>();
  const status: Fields = new Map();
  const result: Fields = new Map();
  const errors = { output: '' };
  const other = { output: '' };
  let value = other;
  let announced = 0;
  let code = '';
  let isAborted = false;
  for await (const line of lines) {
    const [, kind, rest = ''] = LINE.exec(line) ?? [];
    if (kind === undefined) appendLine(value, line);
    else if (kind === 'STATUS' || kind === 'RESULT') {
      const [key = '', text = ''] = rest.split(/=(.*)/s);
      value = { output: `${text}\n` };
      (kind === 'STATUS' ? status : result).set(key, value);
    } else {
      value = other;
      if (kind === 'CODE') code = rest.trim();
      if (kind === 'ABORTED') isAborted = true;
      const error = kind === 'STATUS_CODE' ? applyStatus(tests, latest, status, rest.trim()) : kind !== 'CODE' && line;
      if (error) appendLine(errors, error);
      announced ||= Number(field(status, 'numtests') ?? 0);
      status.clear();
    }
  }
  const summary = field(result, 'stream') ?? '';
  const hidesFailure = /^FAILURES!!!$/m.test(summary) && tests.every((test) => test.status !== 'failed');
  const reasons = [
    field(result, 'longMsg') ?? field(result, 'shortMsg'),
    errors.output,
    (hidesFailure || /Fatal exception when running tests|^Test run aborted/m.test(summary)) && summary,
    code !== RESULT_OK && `${code === '' ? 'its output is incomplete' : `its result code is ${code}`}\n${other.output}`,
  ];
  const problem = reasons.filter(Boolean).join('\n').trim() || null;
  return {
    tests,
    announced,
    failedClasses: new Set(summary.match(FAILED_CLASS)),
    problem,
    isCutOff: isAborted || code === '',
    capture: field(status, ADDED_FIELDS.capture),
  };
}

/**
 * Applies one status of the runner to the tests: it starts a test or ends one.
 * @param latest the most recent test of each qualified name, which is needed because the events of tests may overlap
 * @returns the text of an error that belongs to no test, if the status reports one
 */
function applyStatus(
  tests: ReportedTest[],
  latest: Map<string, ReportedTest>,
  fields: Fields,
  code: string,
): string | undefined {
  if (code === IN_PROGRESS) return undefined;
  const [suite, name = WHOLE_CLASS, stack] = ['class', 'test', 'stack'].map((key) => field(fields, key));
  // Tests and listeners may send statuses of their own, such as measurements.
  if (suite === undefined)
    return field(fields, 'Error') ?? (code === '-2' ? stack || 'an unnamed test failed' : undefined);
  const nowMs = 1000 * Number.parseFloat(field(fields, ADDED_FIELDS.time) ?? '');
  let test = latest.get(qualifiedName({ suite, name }));
  if (code === STARTED || test?.status !== 'running') {
    test = { suite, name, startMs: nowMs, status: 'running', ms: 0, stack: '' };
    tests.push(test);
  }
  latest.set(qualifiedName(test), test);
  if (code === STARTED) return undefined;
  test.status = ENDINGS.get(code) ?? 'failed';
  test.ms = Math.max(Math.round(nowMs - test.startMs), 0) || 0;
  test.stack = stack ?? '';
  test.capture = field(fields, ADDED_FIELDS.capture);
  return undefined;
}

function field(fields: Fields, key: string): string | undefined {
  return fields.get(key)?.output.slice(0, -1);
}
