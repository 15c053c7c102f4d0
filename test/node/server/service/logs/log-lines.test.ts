import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { LogPiece } from '../../../../../node/runner/protocol/ports.ts';
import { SECTIONS_MAX } from '../../../../../node/server/service/logs/landmarks.ts';
import { LINE_BYTES } from '../../../../../node/server/service/logs/line-text.ts';
import { LogLines } from '../../../../../node/server/service/logs/log-lines.ts';
import type { AttemptLog } from '../../../../../node/server/service/logs/log-service.ts';
import type { JobId } from '../../../../../src/base/ids.ts';

const { signal } = new AbortController();
const ALL = { from: 1, limit: 500 };

/** Each piece is written one second after the previous one. */
class FakeLog implements AttemptLog {
  readonly job = 'job' as JobId;
  readonly attempt = 1;
  readonly hasOutput = true;
  readonly truncated = [];
  hasEnded = false;
  isArchived = false;
  pieces: LogPiece[] = [];
  readBytes = 0;

  write(text: string | Uint8Array, stream: LogPiece['stream'] = 'stdout'): this {
    const last = this.pieces.findLast((piece) => piece.stream === stream);
    const offset = last === undefined ? 0 : last.offset + last.data.length;
    this.pieces.push({
      stream,
      offset,
      data: Buffer.from(text),
      at: new Date(this.pieces.length * 1000).toISOString(),
    });
    return this;
  }

  end(): this {
    this.hasEnded = true;
    return this;
  }

  async *read(...[stream, { from }]: Parameters<AttemptLog['read']>): AsyncGenerator<LogPiece> {
    for (const piece of this.pieces.filter((one) => stream === 'both' || one.stream === stream)) {
      const offset = Math.max(piece.offset, from[piece.stream]);
      const data = piece.data.subarray(offset - piece.offset);
      this.readBytes += data.length;
      if (data.length > 0) yield { ...piece, offset, data };
    }
  }
}

async function textsOf(log: FakeLog, lines = new LogLines(), range = ALL): Promise<string[]> {
  return (await lines.range(log, range, signal)).items.map(({ text }) => text);
}

function outlineOf(...lines: string[]) {
  const log = new FakeLog();
  for (const line of lines) log.write(`${line}\n`);
  return new LogLines().outline(log.end(), signal);
}

describe('the lines of a log', () => {
  it('keeps a line whole while the other stream writes', async () => {
    const log = new FakeLog().write('one\ntw').write('warning\n', 'stderr').write('o\nthree').end();
    expect((await new LogLines().range(log, { from: -3, limit: 500 }, signal)).items).toEqual([
      { line: 2, stream: 'stderr', at: '1970-01-01T00:00:01.000Z', text: 'warning' },
      { line: 3, stream: 'stdout', at: '1970-01-01T00:00:02.000Z', text: 'two' },
      { line: 4, stream: 'stdout', at: '1970-01-01T00:00:02.000Z', text: 'three' },
    ]);
  });

  it.for([1, 7, 1000])('has the style that a line inherits from its stream, in pieces of %i bytes', async (size) => {
    const text =
      '\x1b[1;31ma\nb\x1b[22m\nc\r\x1b[0m\nd\n\x1b[38;5;0m1%\r2%\n\x1b[0;m\ne\x1b[4:3m\nf\x1b[4:0;32m\ng\x1b[m';
    const log = new FakeLog().write('\x1b[44mother\n', 'stderr');
    for (let at = 0; at < text.length; at += size) log.write(text.slice(at, at + size));
    const styles = ['', '', '1;31', '31', '', '38;5;0', '38;5;0', '', '4', '32'];
    for (const skipped of styles.keys()) {
      const { items } = await new LogLines().range(log, { ...ALL, from: skipped + 1 }, signal);
      expect(items.map(({ style = '' }) => style)).toEqual(styles.slice(skipped));
    }
  });

  it('finds the same ranges and matches however the output was divided', async () => {
    const texts = fc.array(fc.string({ unit: fc.constantFrom('a', 'B', 'é', ' '), maxLength: 4 }), { maxLength: 30 });
    const number = fc.integer({ min: 1, max: 35 });
    await fc.assert(
      fc.property(texts, number, number, number, async (expected, size, from, limit) => {
        const log = new FakeLog();
        const lines = new LogLines({ searchBytes: 10 });
        const bytes = Buffer.from(expected.map((text) => `${text}\n`).join(''));
        for (let at = 0; at < bytes.length; at += size) log.write(bytes.subarray(at, at + size));
        expect(await textsOf(log, lines, { from, limit })).toEqual(expected.slice(from - 1, from - 1 + limit));
        const matching = expected.flatMap((text, i) => (text.includes('B') ? [i + 1] : []));
        for (const direction of ['forward', 'backward'] as const) {
          const found: number[] = [];
          for (let next: number | null = from; next !== null;) {
            const page = await lines.search(log, { text: 'b', direction, from: next, limit }, signal);
            found.push(...page.lines);
            next = page.next;
          }
          const before = matching.filter((line) => line <= from).toReversed();
          expect(found).toEqual(direction === 'forward' ? matching.filter((line) => line >= from) : before);
        }
      }),
    );
  });

  it('reads only what a running log has gained, and shows its unfinished line', async () => {
    const log = new FakeLog().write('one\n10%');
    const lines = new LogLines();
    const { numbering } = await lines.outline(log, signal);
    log.write('\r20%').readBytes = 0;
    expect(await lines.outline(log, signal)).toMatchObject({ lineCount: 2, isComplete: false, numbering });
    expect(log.readBytes).toBe(4);
    expect(await textsOf(log, lines)).toEqual(['one', '20%']);
    expect(await lines.outline(log.end(), signal)).toMatchObject({ lineCount: 2, numbering: 'final' });
  });

  it('starts again when the job has emptied its output', async () => {
    const log = new FakeLog().write('one\ntwo\n');
    const lines = new LogLines();
    await lines.outline(log, signal);
    log.pieces = [];
    expect(await textsOf(log.write('new\n'), lines)).toEqual(['new']);
  });

  it('shows the whole log when it replaces the part that was copied from a lost machine', async () => {
    const log = new FakeLog().write('one\n').end();
    const lines = new LogLines();
    expect(await textsOf(log, lines)).toEqual(['one']);
    log.write('two\n').isArchived = true;
    expect(await textsOf(log, lines)).toEqual(['one', 'two']);
  });

  it('does not take an aborted read for the whole log', async () => {
    const log = new FakeLog().write('one\n').end();
    const lines = new LogLines();
    await expect(lines.outline(log, AbortSignal.abort())).rejects.toThrow('aborted');
    expect(await textsOf(log.write('two\n'), lines)).toEqual(['one', 'two']);
  });

  it('continues a long line in the next ones, between characters', async () => {
    const long = '€'.repeat(LINE_BYTES);
    const texts = await textsOf(new FakeLog().write(long.slice(0, 3000)).write(long.slice(3000)).end());
    expect(texts.map((text) => Buffer.byteLength(text))).toEqual([8190, 8190, 8190, 6]);
    expect(texts.join('')).toBe(long);
  });

  it('marks the lines that continue in the next one', async () => {
    const log = new FakeLog().write(`${'a'.repeat(LINE_BYTES)}\n${'€'.repeat(3000)}`).write('\nlast');
    const { items } = await new LogLines().range(log.end(), ALL, signal);
    expect(items.map(({ isCut }) => isCut)).toEqual([undefined, true, undefined, undefined]);
  });

  it('keeps colours and removes other controls, also for a search', async () => {
    const log = new FakeLog()
      .write('old\r\x1b[2K\x1b]0;title\x07\x1b[31mr\x1b[0med\0 .*\r\n')
      .write(Uint8Array.of(255, 10));
    expect(await textsOf(log)).toEqual(['\x1b[31mr\x1b[0med .*', '\uFFFD']);
    const find = async (text: string) =>
      (await new LogLines().search(log, { text, direction: 'forward', limit: 9 }, signal)).lines;
    expect(await Promise.all(['RED', '.*', 'old', '31m'].map(find))).toEqual([[1], [1], [], []]);
  });

  it('finds nested sections of GitLab, and groups', async () => {
    const { sections } = await outlineOf(
      '\x1b[0Ksection_start:10:outer\r\x1b[0K\x1b[36mOuter\x1b[0m',
      'section_start:11:inner[collapsed=true]\r\x1b[0K',
      'text',
      'section_end:15:outer\r\x1b[0Ksection_start:15:next\r\x1b[0KNext',
      'section_end:16:next\r\x1b[0K',
      '::group::First',
      '::group::Second',
      '::endgroup::',
      '::group::Open',
    );
    expect(sections.map((one) => [one.title, one.firstLine, one.lastLine, one.durationMs, one.isCollapsed])).toEqual([
      ['Outer', 1, 3, 5000, false],
      ['inner', 2, 3, 4000, true],
      ['Next', 4, 5, 1000, false],
      ['First', 6, 6, 1000, true],
      ['Second', 7, 8, 1000, true],
      ['Open', 9, null, null, true],
    ]);
  });

  it('lists a limited number of sections', async () => {
    expect((await outlineOf('::group::x\n'.repeat(SECTIONS_MAX + 1))).sections).toHaveLength(SECTIONS_MAX);
  });

  it.for([
    'main.c:3:1: \x1b[31merror\x1b[0m: expected ;',
    'a.ts(1,2): error TS2322: no',
    'error[E0308]: mismatched types',
    '--- FAIL: TestCart',
    '[ERROR] no such module',
    'Traceback (most recent call last):',
    'TypeError: x is not a function',
    'make: *** [all] Error 2',
    'sh: 1: pnpm: not found',
  ])('takes %j for the first error', async (line) => {
    const harmless = ['gcc -Werror error.c', '0 errors, 0 failed', 'ok handles an error'];
    expect((await outlineOf(...harmless, line, 'error: later')).firstError).toBe(4);
  });
});
