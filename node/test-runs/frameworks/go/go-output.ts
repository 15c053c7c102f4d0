import type { Test } from '../../../../src/testing/test.ts';
import { type StartedCase, summaryOf, Transcript } from '../common/transcript.ts';
import { OWN_WORK } from './go-compilation.ts';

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
export function reasonIn(output: string): string | undefined {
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
