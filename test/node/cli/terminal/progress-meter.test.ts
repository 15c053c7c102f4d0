import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { ProgramOutput } from '../../../../node/cli/terminal/program-output.ts';
import { ProgressMeter, type ProgressOptions, RateWindow } from '../../../../node/cli/terminal/progress-meter.ts';
import { FakeTerminal } from '../../../support/command-line/fake-terminal.ts';

/** A clock that the test advances. */
function fakeTicker() {
  let now = 0;
  const timers = new Set<{ readonly ms: number; next: number; readonly action: () => void }>();
  return {
    now: () => now,
    every(ms: number, action: () => void) {
      const timer = { ms, next: now + ms, action };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
    pass(ms: number) {
      for (const end = now + ms; now < end;) {
        now = Math.min(end, ...[...timers].map(({ next }) => next));
        for (const timer of timers) {
          if (timer.next > now) continue;
          timer.next += timer.ms;
          timer.action();
        }
      }
    },
  };
}

function onTerminal(options: Partial<ProgressOptions> = {}, terminal = new FakeTerminal()) {
  const ticker = fakeTicker();
  const stderr = new ProgramOutput(terminal);
  const progress = new ProgressMeter({ stderr, format: 'text' }, { what: 'ended', total: 200, ...options }, ticker);
  return { ticker, terminal, stderr, progress };
}

function onPipe(options: Partial<ProgressOptions> = {}) {
  const ticker = fakeTicker();
  const pipe = new PassThrough();
  const progress = new ProgressMeter(
    { stderr: new ProgramOutput(pipe), format: 'text' },
    { what: 'ended', total: 200, ...options },
    ticker,
  );
  return { ticker, progress, text: () => String(pipe.read() ?? '') };
}

describe('progress on a terminal', () => {
  it('is a bar with counts, rate and the time that is left', () => {
    const { ticker, terminal, progress } = onTerminal();
    ticker.pass(5_000);
    progress.set(50, { detail: '49 succeeded, 1 failed' });
    ticker.pass(100);
    expect(terminal.lines).toEqual(['[######-----------------] 50/200 ended, 49 succeeded, 1 failed, 9.8/s, 16s left']);
  });

  it('shows the elapsed time if the total is unknown', () => {
    const { ticker, terminal, progress } = onTerminal({ total: null });
    progress.set(50);
    ticker.pass(2_000);
    expect(terminal.lines).toEqual(['50 ended, 25.0/s, for 2s']);
    progress.set(50, { total: 100 });
    ticker.pass(100);
    expect(terminal.lines[0]).toContain('50/100 ended');
  });

  it.each([60, 30, 5])('is never wider than the terminal: %i columns', (columns) => {
    const { ticker, terminal, progress } = onTerminal({}, new FakeTerminal({ columns }));
    progress.set(50, { detail: '12 waiting, 13 queued, 25 running, 50 succeeded' });
    ticker.pass(1_000);
    expect(terminal.lines).toHaveLength(1);
    expect(terminal.lines[0]?.length).toBeLessThan(columns);
  });

  it('erases itself, so that other lines appear above it', async () => {
    const { ticker, terminal, stderr, progress } = onTerminal();
    ticker.pass(200);
    progress.clear();
    await stderr.line('job 7 failed');
    ticker.pass(200);
    expect(terminal.lines).toEqual(['job 7 failed', expect.stringContaining('0/200 ended')]);
    progress.stop();
    ticker.pass(1_000);
    expect(terminal.lines).toEqual(['job 7 failed', '']);
  });
});

describe('progress elsewhere', () => {
  it('is an occasional line, and none for short tasks', () => {
    const { ticker, progress, text } = onPipe();
    ticker.pass(9_000);
    progress.set(90);
    expect(text()).toBe('');
    ticker.pass(1_000);
    expect(text()).toBe('quorate: 90/200 ended, 9.0/s, 13s left\n');
    progress.set(190, { detail: '2 failed' });
    ticker.pass(10_000);
    expect(text()).toBe('quorate: 190/200 ended, 2 failed, 10.0/s, 1s left\n');
    progress.stop();
    ticker.pass(60_000);
    expect(text()).toBe('');
  });

  it('repeats an unchanged line only every five minutes', () => {
    let state = '1/2 files';
    const { ticker, text } = onPipe({ what: () => state });
    ticker.pass(60_000);
    expect(text()).toMatch(/^quorate: 1\/2 files .*\n$/);
    state = '2/2 files';
    ticker.pass(300_000);
    expect(text()).toMatch(/^quorate: 2\/2 files .*\n$/);
    ticker.pass(10_000);
    expect(text()).toMatch(/^quorate: 2\/2 files .*\n$/);
  });

  it('does not repeat a count whose rate alone has changed', () => {
    const { ticker, progress, text } = onPipe();
    progress.set(90);
    ticker.pass(60_000);
    expect(text()).toBe('quorate: 90/200 ended, 9.0/s, 13s left\n');
  });

  it.each([onPipe, onTerminal])('prints nothing when quiet', (make) => {
    const made = make({ quiet: true });
    made.ticker.pass(60_000);
    made.progress.stop();
    expect('text' in made ? made.text() : made.terminal.written).toBe('');
  });
});

function ratesOf(samples: readonly (readonly [atMs: number, count: number])[]): readonly (number | null)[] {
  const window = new RateWindow(5_000);
  return samples.map(([atMs, count]) => window.add(count, atMs));
}

describe('a rate', () => {
  it('needs two samples', () => {
    expect(
      ratesOf([
        [0, 10],
        [0, 10],
        [500, 20],
      ]),
    ).toEqual([null, null, 20]);
  });

  it('covers only the last seconds', () => {
    const samples = Array.from({ length: 20 }, (_, i) => [i * 1000, i < 10 ? i * 100 : 900] as const);
    const rates = ratesOf(samples);
    expect(rates[9]).toBe(100);
    expect(rates[12]).toBe(40);
    expect(rates[19]).toBe(0);
  });

  it('covers the whole window, however rarely it is sampled', () => {
    expect(
      ratesOf([
        [0, 0],
        [4_000, 400],
        [20_000, 400],
      ]),
    ).toEqual([null, 100, 0]);
  });

  it('restarts when the count decreases, as when another cluster responds', () => {
    expect(
      ratesOf([
        [0, 100],
        [1_000, 200],
        [2_000, 5],
        [3_000, 8],
      ]),
    ).toEqual([null, 100, null, 3]);
  });
});
