import type { Test } from '../../../../src/testing/test.ts';
import { type StartedCase, Transcript } from '../common/transcript.ts';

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
    if (text !== '' || events.length === 0) transcript.print(text);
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

function update(one: StartedCase, action: string, seconds: number): void {
  one.status = STATUSES[action] ?? one.status;
  one.ms += Math.round(seconds * 1000);
  // The time of a test does not include its parallel subtests.
  if (action === 'PAUSE') one.isNested = false;
}
