import { basename } from 'node:path';
import type { CaseResult } from '../../../../src/testing/test.ts';
import { clipOutput } from './describe-case.ts';
import { type XmlAttributes, readXml, type XmlReader } from './read-xml.ts';

const MESSAGE_MAX_LENGTH = 2000;
const EARLIEST_TIMESTAMP = Date.UTC(1971, 0);
const SUITES = new Set(['testsuites', 'testsuite']);
const FAILURES = new Set(['failure', 'error']);
const RERUNS = new Set(['flakyFailure', 'flakyError', 'rerunFailure', 'rerunError']);
const STREAMS = new Set(['system-out', 'system-err']);
/** GoogleTest and CTest mark disabled tests only by the attribute `status`. */
const SKIPPED_STATUSES = new Set(['notrun', 'disabled', 'skipped']);

export interface JunitCase extends CaseResult {
  /** The other executions of the case, if the framework has repeated it. All of them failed. */
  readonly earlier?: readonly CaseResult[];
}

export interface JunitFile {
  /** The cases of the file. Only those that failed have their output. */
  readonly cases: readonly JunitCase[];
  /** Why cases may be missing. */
  readonly problem: string | null;
  /** The first usable `timestamp` of a suite, in milliseconds since 1970. Without a zone it is local time. */
  readonly at?: number;
}

/** The remaining budget for reading a set of JUnit files. Each file that is read reduces these numbers. */
export interface JunitRoom {
  cases: number;
  /** The characters of the output of suites, which is copied to each of their failed cases. */
  suiteOutput: number;
}

/** Reads JUnit XML of any size. If the file is damaged, it returns the cases before the damage. */
export async function readJunit(
  file: string,
  content?: AsyncIterable<Uint8Array>,
  room: JunitRoom = { cases: Infinity, suiteOutput: Infinity },
): Promise<JunitFile> {
  const reader = new JunitReader(room);
  const problem = await readXml(file, reader, content).then(
    () => null,
    ({ code, message }: NodeJS.ErrnoException) =>
      `${basename(file)} ${code === 'ENOENT' ? 'does not exist' : `cannot be read: ${message}`}`,
  );
  const { cases, at } = reader;
  return { cases, problem, ...(!Number.isNaN(at) && { at }) };
}

interface Element {
  readonly name: string;
  readonly attributes: XmlAttributes;
  /** The number of cases that precede this element. */
  readonly casesBefore: number;
  /** The child elements, except for suites and cases. */
  readonly children: Element[];
  text: string;
}

class JunitReader implements XmlReader {
  readonly cases: JunitCase[] = [];
  at = NaN;
  readonly #open: Element[] = [];
  readonly #room: JunitRoom;

  constructor(room: JunitRoom) {
    this.#room = room;
  }

  open(name: string, attributes: XmlAttributes): void {
    if (this.#open.length === 0 && !SUITES.has(name)) throw new Error(`<${name}> is not the root of JUnit XML`);
    if (SUITES.has(name) && Number.isNaN(this.at)) this.at = instantOf(attributes['timestamp']);
    this.#open.push({ name, attributes, casesBefore: this.cases.length, children: [], text: '' });
  }

  text(piece: string): void {
    const element = this.#open.at(-1);
    if (element !== undefined && !SUITES.has(element.name)) element.text = clipOutput(element.text + piece);
  }

  close(): void {
    const element = this.#open.pop();
    const parent = this.#open.at(-1);
    if (element === undefined) return;
    if (SUITES.has(element.name)) this.#closeSuite(element);
    // Without a copy, each string could keep the whole piece of the file that it was cut from.
    else if (element.name === 'testcase') this.#add(structuredClone(caseOf(element, parent?.attributes ?? {})));
    else parent?.children.push(element);
  }

  #add(one: JunitCase): void {
    if ((this.#room.cases -= 1) < 0) throw new Error('the reports have too many cases (testJunitCases)');
    this.cases.push(one);
  }

  /** Ends a suite. A failure outside of its cases, such as a class that cannot be loaded, becomes a case of its own. */
  #closeSuite(suite: Element): void {
    const [failure, ...others] = childrenOf(suite, FAILURES);
    const { name = '', file } = suite.attributes;
    if (failure !== undefined)
      this.#add({
        suite: name,
        name,
        ...(file && { file }),
        ms: 0,
        ...failureOf(failure, others),
        outside: true,
      });
    this.#addSuiteOutput(suite);
  }

  /** Adds the output of a suite to its failed cases, because Gradle and Ant record it only for the suite. */
  #addSuiteOutput(suite: Element): void {
    const printed = outputOf(childrenOf(suite, STREAMS));
    if (printed === '') return;
    for (const one of this.cases.splice(suite.casesBefore)) {
      const getsOutput = one.status === 'failed' && (this.#room.suiteOutput -= printed.length) >= 0;
      this.cases.push(getsOutput ? { ...one, output: joinOutput([one.output ?? '', printed]) } : one);
    }
  }
}

function caseOf(element: Element, suite: XmlAttributes): JunitCase {
  const { classname = suite['name'] ?? '', name = '', file = suite['file'], time } = element.attributes;
  const identity = { suite: classname, name, ...(file && { file }) };
  const earlier = childrenOf(element, RERUNS).map((rerun) => ({
    ...identity,
    ms: millisecondsOf(rerun.attributes['time'] ?? time),
    ...failureOf(rerun, rerun.children),
  }));
  return { ...identity, ms: millisecondsOf(time), ...outcomeOf(element), ...(earlier.length > 0 && { earlier }) };
}

type Outcome = Pick<CaseResult, 'status' | 'message' | 'output'>;

function outcomeOf(element: Element): Outcome {
  const [failure, ...others] = childrenOf(element, FAILURES);
  if (failure !== undefined) return failureOf(failure, [...others, ...childrenOf(element, STREAMS)]);
  const skipped = element.children.find(({ name }) => name === 'skipped');
  if (skipped !== undefined) return { status: 'skipped', ...messageOf(skipped) };
  return { status: SKIPPED_STATUSES.has(element.attributes['status'] ?? '') ? 'skipped' : 'passed' };
}

function failureOf(failure: Element, details: readonly Element[]): Outcome {
  const output = outputOf([failure, ...details]);
  return { status: 'failed', ...messageOf(failure), ...(output && { output }) };
}

function messageOf({ attributes, text }: Element): Pick<Outcome, 'message'> {
  const message = attributes['message'] || text.trim().split(/\r?\n/, 1)[0] || attributes['type'];
  return message ? { message: clipOutput(message, MESSAGE_MAX_LENGTH) } : {};
}

function childrenOf({ children }: Element, names: ReadonlySet<string>): readonly Element[] {
  return children.filter(({ name }) => names.has(name));
}

function outputOf(elements: readonly Element[]): string {
  return joinOutput(elements.map(({ text }) => text.replace(/^\s*\n/, '').trimEnd()));
}

function joinOutput(texts: readonly string[]): string {
  return clipOutput(texts.filter((text) => text !== '').join('\n'));
}

/**
 * Parses a timestamp. Returns NaN for a time before 1971, which is a placeholder for an unknown time, and for
 * `01/02/2026`, which is ambiguous.
 */
function instantOf(timestamp = ''): number {
  const at = /^\d{4}-|[a-z]{3}/i.test(timestamp) ? Date.parse(timestamp) : NaN;
  return at >= EARLIEST_TIMESTAMP ? at : NaN;
}

/** Converts seconds in any locale to milliseconds. The last separator in `1,234.5`, `1.234,5` and `0,5` is decimal. */
function millisecondsOf(time = ''): number {
  const seconds = Number(time.replaceAll(/\s|[.,](?=\d*[.,])/g, '').replace(',', '.'));
  return Number.isFinite(seconds) && seconds > 0 ? Math.round(seconds * 1000) : 0;
}
