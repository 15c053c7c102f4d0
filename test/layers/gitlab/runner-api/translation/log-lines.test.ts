import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  INITIAL_LOG_READING,
  readLog,
  readLogEnd,
} from '../../../../../layers/gitlab/runner-api/translation/log-lines.ts';

const NOW = Date.UTC(2030, 0, 1);
const at = (time: string, rest: string) => `2026-12-18T01:18:${time}Z ${rest}`;

/** The outputs after all parts of a log were read. */
function read(...parts: readonly string[]) {
  const outputs = { stdout: '', stderr: '' };
  let reading = INITIAL_LOG_READING;
  const add = ({ pieces, reading: next }: ReturnType<typeof readLog>): void => {
    for (const { stream, data, offset } of pieces) {
      expect(offset).toBe(Buffer.byteLength(outputs[stream], 'latin1'));
      outputs[stream] += Buffer.from(data).toString('latin1');
    }
    reading = next;
  };
  for (const part of parts) add(readLog(reading, Buffer.from(part, 'latin1'), NOW));
  add(readLogEnd(reading, NOW));
  return outputs;
}

describe('the log of a gitlab-runner', () => {
  const LINES = [
    at('02.414992', '00O section_start:1797556682:step_script\r\x1b[0K'),
    at('02.414993', '00O+\x1b[0KExecuting'),
    at('02.453105', '01O half of '),
    at('02.453106', '01O+a line'),
    at('02.453924', '01E Terminated'),
    at('02.453925', '01O '),
    at('02.453926', '01O end'),
    '',
  ].join('\n');

  it('is split into stdout and stderr, without section markers', () => {
    expect(read(LINES)).toEqual({
      stdout: '\x1b[0KExecuting\nhalf of a line\n\nend\n',
      stderr: 'Terminated\n',
    });
  });

  it('is the same however the runner divides it', async () => {
    const whole = read(LINES);
    await fc.assert(
      fc.property(fc.array(fc.nat({ max: LINES.length }), { maxLength: 5 }), (cuts) => {
        const places = [0, ...cuts.toSorted((a, b) => a - b), LINES.length];
        expect(read(...places.slice(1).map((end, i) => LINES.slice(places[i], end)))).toEqual(whole);
      }),
    );
  });

  it('is passed through unchanged from versions that do not label the streams', () => {
    const log = 'section_end:1:a\r\x1b[0Ksection_start:2:b\r\x1b[0K\x1b[0KRunning\none\n\ntwo';
    expect(read(log)).toEqual({ stdout: '\x1b[0KRunning\none\n\ntwo\n', stderr: '' });
  });

  it('is passed on in parts while a line has no end', () => {
    const text = 'x'.repeat(150_000);
    const { pieces, reading } = readLog(INITIAL_LOG_READING, Buffer.from(at('02.414992', `01E ${text}`)), NOW);
    expect(pieces.reduce((sum, { data }) => sum + data.length, 0)).toBeGreaterThan(100_000);
    expect(reading.rest.length).toBeLessThan(65_536);
    const lines = `${at('02.414992', `01E ${text}`)}\n${at('02.414993', `01E+${text}`)}\n${text}\nend`;
    const divided = Array.from({ length: 10 }, (_, n) => lines.slice(n * 60_000, (n + 1) * 60_000));
    expect(read(...divided)).toEqual({ stdout: `${text}\nend\n`, stderr: `${text}${text}\n` });
    expect(read(lines)).toEqual(read(...divided));
  });

  it('has the times of its lines', () => {
    const { pieces } = readLog(INITIAL_LOG_READING, Buffer.from(`${at('02.414992', '01O x')}\n`), NOW);
    expect(pieces).toMatchObject([{ at: '2026-12-18T01:18:02.414Z' }]);
  });
});
