import { describe, expect, it } from 'vitest';
import { type RunReport, simulate } from './simulation.ts';
import { Totals } from './totals.ts';

const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12];

const reports = new Map<number, Promise<RunReport>>();

/** Plays a seed once, for all tests that look at it. */
function reportOf(seed: number): Promise<RunReport> {
  const report = reports.get(seed) ?? simulate({ seed });
  reports.set(seed, report);
  return report;
}

describe('a simulated cluster', () => {
  it.each(SEEDS)('keeps its guarantees under the faults of seed %i', async (seed) => {
    const { violation } = await reportOf(seed);
    expect(violation).toBeNull();
  });

  it('is deterministic for a seed, and differs for another', async () => {
    const first = await reportOf(13);
    const again = await simulate({ seed: 13 });
    const other = await simulate({ seed: 14 });
    expect(again.events).toBe(first.events);
    expect(again.hash).toBe(first.hash);
    expect(other.hash).not.toBe(first.hash);
  });

  it('behaves the same with and without a trace', async () => {
    const lines: string[] = [];
    const read = await simulate({ seed: 13, print: (line) => lines.push(line) });
    const unread = await reportOf(13);
    expect(read.hash).toBe(unread.hash);
    expect(lines.length).toBeGreaterThan(100);
  });

  it('serves clients and encounters faults', async () => {
    const totals = new Totals();
    for (const seed of SEEDS) totals.add(await reportOf(seed));
    const { data } = totals;
    expect(data.acknowledged).toBeGreaterThan(500);
    expect(data.entries).toBeGreaterThan(500);
    expect(data.virtualMs).toBeGreaterThan(100_000);
    expect(data.faults.length).toBeGreaterThan(15);
  });
});

describe('a simulated cluster with workers', () => {
  it('runs their jobs through their faults, deterministically', async () => {
    const { tally, faults, hash } = await reportOf(10);
    expect(tally.of('jobs of workers succeeded')).toBeGreaterThan(0);
    expect(faults.of('worker: cut')).toBeGreaterThan(0);
    expect((await simulate({ seed: 10 })).hash).toBe(hash);
  });
});

describe('a simulated cluster with jobs that ask for reuse', () => {
  it('has hits, waits and misses of each kind through its faults, deterministically', async () => {
    const { tally, hash } = await reportOf(5);
    const causes = ['new', 'changed', 'tooOld', 'evicted', 'unsuccessful'].map((cause) => `miss, ${cause}`);
    for (const name of ['hits', 'waits', ...causes]) expect(tally.of(`reuse: ${name}`), name).toBeGreaterThan(0);
    expect((await simulate({ seed: 5 })).hash).toBe(hash);
  });
});
