import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  adaptive,
  type BatchOutcome,
  bySuccessRate,
  bySuite,
  type CaseResult,
  fixedShardsMs,
  fixedSize,
  isolate,
  preventive,
  randomOrder,
  Scheduler,
  type SchedulerOptions,
  simulate,
  times,
} from '../../../src/testing/index.ts';
import { fewBatches, shortBatches } from '../../../src/testing/batching.ts';
import { simulatedSuite } from '../../support/workloads/simulated-suite.ts';

const testsOf = (ids: string) => Array.from(ids, (id) => ({ id, suite: id < 'c' ? 'S' : 'T', name: id, group: '' }));
const one = (name: string, status: CaseResult['status']): CaseResult => ({ suite: 'S', name, status, ms: 1 });
const exited = (ids: string, failing = ''): BatchOutcome => ({
  end: 'exited',
  results: new Map(
    Array.from(ids, (id) => [id, { ms: 1, cases: [one(id, failing.includes(id) ? 'failed' : 'passed')] }]),
  ),
});
const samples = (results: string, ms = 1) => Array.from(results, (result, at) => ({ at, ms, passed: result === '+' }));

/** Gives each batch to the first worker that may have one. `log` has the machine and the tests of each. */
function play(
  ids: string,
  options: Partial<SchedulerOptions>,
  run: (ids: string, batch: number) => BatchOutcome = (some) => exited(some),
) {
  const scheduler = new Scheduler({ tests: testsOf(ids), batching: fixedSize({ size: 100 }), ...options });
  const workers = (options.pools ?? ['', '']).map((pool, at) => ({ id: `${at}`, machine: `${at}`, pool }));
  for (const worker of workers) scheduler.join(worker);
  const log: string[] = [];
  while (scheduler.open() > 0 && !scheduler.hasStopped()) {
    const batch = workers
      .values()
      .map((worker) => scheduler.next(worker, 0))
      .find(Boolean)!;
    const some = batch.tests.map(({ id }) => id).join('');
    log.push(batch.worker.machine + some);
    const outcome = run(some, batch.index);
    scheduler.finish(batch, outcome, 1);
    expect(scheduler.finish(batch, outcome, 1)).toEqual([]);
  }
  const { cases } = scheduler.report();
  const verdicts = cases.map(({ verdict }) => verdict).join(' ');
  const unconfirmed = scheduler.unconfirmedQuarantines().map(({ id }) => id);
  return { log: log.join(' '), cases, verdicts, unconfirmed, conclusion: scheduler.conclusion() };
}

describe('tests of one unit that fail in turns', () => {
  const tests = testsOf('ab').map((test) => ({ ...test, unit: 'file' }));
  const inTurns = (ids: string, batch: number): BatchOutcome => exited(ids, batch % 2 === 0 ? 'a' : 'b');

  it('fail the run if no attempt passes', () => {
    const { log, conclusion, cases } = play('', { tests, retries: 2 }, inTurns);
    expect({ log, conclusion }).toEqual({ log: '0ab 1ab 0ab', conclusion: 'failed' });
    expect(cases.at(-1)?.attempts[0]?.message).toContain('a, b have failed in each attempt');
  });

  it('fail the run if the only other attempt skips them', () => {
    const results = new Map(tests.map(({ id }) => [id, { ms: 1, cases: [one(id, 'skipped')] }]));
    const run = play('', { tests, retries: 2 }, (ids, batch) =>
      batch < 2 ? inTurns(ids, batch) : { end: 'exited', results },
    );
    expect(run.conclusion).toBe('failed');
  });

  it('are flaky once an attempt passes', () => {
    const run = play('', { tests, retries: 2 }, (ids, batch) => (batch < 2 ? inTurns(ids, batch) : exited(ids)));
    expect(run).toMatchObject({ verdicts: 'flaky flaky', conclusion: 'passed' });
  });

  it('are flaky if one is quarantined, or if they are in different files', () => {
    const isQuarantined: SchedulerOptions['isQuarantined'] = ({ id }) => id === 'b';
    expect(play('', { tests, retries: 2, isQuarantined }, inTurns).conclusion).toBe('passed');
    const apart = tests.map((test) => ({ ...test, group: test.id }));
    expect(play('', { tests: apart, retries: 2 }, inTurns).conclusion).toBe('passed');
  });
});

it('runs the tests of a unit that a quarantined failure has kept from running', () => {
  const tests = testsOf('ab').map((test) => ({ ...test, unit: 'build' }));
  const stopped: BatchOutcome = {
    end: 'exited',
    hasFailed: true,
    mayHideError: true,
    results: new Map([...exited('a', 'a').results, ['b', { ms: 0, cases: [], mayBeUnreached: true }]]),
  };
  const options = { tests, retries: 0, isQuarantined: ({ id }: { id: string }) => id === 'a' };
  const run = play('', options, (ids, batch) => (batch === 0 ? stopped : exited(ids, 'b')));
  expect(run).toMatchObject({ verdicts: 'quarantined failed', conclusion: 'failed' });
});

it('fails a step whose failed case is skipped in the retry, although the step before it is quarantined', () => {
  const tests = testsOf('ab').map((test) => ({ ...test, unit: 'all', isStep: true as const }));
  const options = { tests, isQuarantined: ({ id }: { id: string }) => id === 'a' };
  const skipped = new Map([...exited('a', 'a').results, ['b', { ms: 1, cases: [one('b', 'skipped')] }]]);
  const run = play('', options, (ids, batch) =>
    batch === 0 ? exited(ids, 'ab') : { end: 'exited', results: skipped },
  );
  expect(run).toMatchObject({ verdicts: 'quarantined failed', conclusion: 'failed' });
});

it('restores the workspace for the tests of a unit that a crash has kept from running', () => {
  const tests = testsOf('ab').map((test) => ({ ...test, unit: 'file' }));
  const scheduler = new Scheduler({ tests, retries: 0, runsUnreached: true, batching: fixedSize({ size: 100 }) });
  const worker = { id: '0', machine: '0', pool: '' };
  scheduler.join(worker);
  scheduler.finish(scheduler.next(worker, 0)!, { ...exited(''), hasFailed: true, unfinished: { test: 'a' } }, 1);
  expect(scheduler.next(worker, 1)).toMatchObject({ tests: [{ id: 'b' }], isRetry: true });
});

it.for([
  { hanging: 'b', before: 'a', log: '0abc 0ac' },
  { hanging: 'c', before: 'ab', log: '0abc 0ab' },
])('runs the rest of a unit together after the quarantined test $hanging has hung', ({ hanging, before, log }) => {
  const tests = testsOf('abc').map((test) => ({ ...test, unit: 'all' }));
  const options = { tests, retries: 0, isQuarantined: ({ id }: { id: string }) => id === hanging };
  const hung: BatchOutcome = { ...exited(before), end: 'timedOut', hasFailed: true, unfinished: { test: hanging } };
  const run = play('', options, (ids, batch) => (batch === 0 ? hung : exited(ids)));
  expect(run).toMatchObject({ log, conclusion: 'passed' });
  const failing = play('', options, (ids, batch) => (batch === 0 ? hung : exited(ids, 'a')));
  expect(failing).toMatchObject({ log, conclusion: 'failed' });
});

describe('a test without a result of its own', () => {
  const failing = (ids: string, flag: 'isUncompleted' | 'needsSuite'): BatchOutcome => ({
    end: 'exited',
    results: new Map(Array.from(ids, (id) => [id, { ms: 1, cases: [one(id, 'failed')], [flag]: true }])),
  });
  const hung: BatchOutcome = { ...exited(''), end: 'timedOut', hasFailed: true, unfinished: { test: 'a' } };

  it.each([failing('a', 'isUncompleted'), hung])('runs again on another worker, within its quota (%#)', (outcome) => {
    const options = { retries: 0, uncompletedRetries: 2, passes: 'all' } as const;
    const once = play('a', options, (ids, batch) => (batch === 0 ? outcome : exited(ids)));
    expect(once).toMatchObject({ log: '0a 1a', verdicts: 'passed' });
    expect(play('a', options, () => outcome)).toMatchObject({ log: '0a 1a 0a', conclusion: 'failed' });
    expect(play('a', { retries: 0 }, () => outcome)).toMatchObject({ log: '0a', conclusion: 'failed' });
  });

  it('is not one that has failed', () => {
    const { log } = play('a', { retries: 0, uncompletedRetries: 2 }, (ids) => exited(ids, 'a'));
    expect(log).toBe('0a');
  });

  it('does not fail in a run by name that ends after another has found that it needs its suite', () => {
    const scheduler = new Scheduler({ tests: testsOf('a'), repetition: times(2), passes: 'all', retries: 0 });
    const batches = ['0', '1'].map((id) => scheduler.next({ id, machine: id, pool: '' }, 0)!);
    expect(batches.flatMap((batch) => scheduler.finish(batch, failing('a', 'needsSuite'), 1))).toEqual([]);
    expect(scheduler.next({ id: '0', machine: '0', pool: '' }, 1)?.tests).toMatchObject([{ runsWithSuite: true }]);
  });

  it('runs once with its suite, together with the other parameters of its method', () => {
    const tests = testsOf('abc').map((test) => ({ ...test, method: test.suite }));
    expect(play('', { tests, retries: 0, batching: isolate() }, (ids) => failing(ids, 'needsSuite'))).toMatchObject({
      log: '0a 0ab 0c 0c',
      verdicts: 'failed failed failed',
    });
  });
});

describe('a run with maxFailures', () => {
  const options = { batching: fixedSize({ size: 2 }), retries: 1, maxFailures: 1 };

  it('retries a failure before any other test, and then stops', () => {
    expect(play('abcd', options, (ids) => exited(ids, 'a'))).toMatchObject({
      log: '0ab 1a',
      verdicts: 'failed passed notRun notRun',
      conclusion: 'failed',
    });
  });

  it('goes on after a flaky test', () => {
    const { verdicts } = play('abcd', options, (ids, batch) => exited(ids, batch === 0 ? 'a' : ''));
    expect(verdicts).toBe('flaky passed passed passed');
  });

  it('does not count quarantined tests', () => {
    const { verdicts } = play('abcd', { ...options, isQuarantined: ({ id }) => id === 'a' }, (ids) => exited(ids, 'a'));
    expect(verdicts).toBe('quarantined passed passed passed');
  });

  it('goes on until the limit is reached', () => {
    const { verdicts } = play('abcde', { batching: isolate(), maxFailures: 2 }, (ids) => exited(ids, 'ace'));
    expect(verdicts).toBe('failed passed failed notRun notRun');
  });

  it('can use short batches', () => {
    const { log } = play('abcd', { batching: shortBatches(), claimsUnits: true, history: () => samples('+', 4000) });
    expect(log).toBe('0a 0b 0c 0d');
  });
});

it.each([
  ['abcdefghijkl', /^0abcdef /],
  ['abcdefghijklmnopqrst', /^0abcde /],
])('gives a worker its whole share of %s after a costly start, unless that is long', (ids, expected) => {
  expect(play(ids, { batching: fewBatches(), startupMs: 5000 }).log).toMatch(expected);
});

it('repeats a slow start on a further worker only for tests that take longer than it', () => {
  const options = { batching: adaptive(), startupMs: 15_000 };
  expect(play('abcd', options).log).toBe('0abcd');
  expect(play('abcd', { ...options, history: () => samples('+', 4000) }).log).toBe('0abcd');
  expect(play('abcd', { ...options, history: () => samples('+', 9000) }).log).toMatch(/^0ab /);
});

it.each([
  ['xyx', 'failed'],
  ['xy-', 'passed'],
])('needs a passing attempt of a test whose cases fail in the order %s', (failing, conclusion) => {
  const run = (_: string, batch: number): BatchOutcome => {
    const cases = ['x', 'y'].map((name) => one(name, name === failing[batch] ? 'failed' : 'passed'));
    return { end: 'exited', results: new Map([['a', { ms: 1, cases, mayHideError: 'inUnit' }]]) };
  };
  expect(play('a', { retries: 2 }, run)).toMatchObject({ log: '0a 1a 0a', conclusion });
});

it('fails a test in which another case fails in each process, whichever are omitted', () => {
  const run = (_: string, batch: number): BatchOutcome => {
    const cases = Array.from('stuvwxyz0123', (name, at) => ({
      ...one(name, at === batch ? 'failed' : 'passed'),
      pattern: name,
    }));
    return { end: 'exited', hasFailed: true, mayHideError: true, results: new Map([['a', { ms: 1, cases }]]) };
  };
  expect(play('a', { retries: 2 }, run).conclusion).toBe('failed');
});

it('looks for no hidden error in a batch without a failure', () => {
  expect(play('ab', {}, (ids, batch) => ({ ...exited(ids), mayHideError: batch < 3 })).log).toBe('0ab');
});

it('looks for an error that a flaky hang has hidden', () => {
  const hang = { end: 'timedOut', hasFailed: true, mayHideError: true, unfinished: { test: 'b' } } as const;
  const run = (ids: string, batch: number): BatchOutcome =>
    batch === 0 ? { ...exited('a'), ...hang } : { ...exited(ids), ...(ids === 'a' && { error: 'leak' }) };
  expect(play('ab', { retries: 1 }, run)).toMatchObject({ log: '0ab 1b 0a', conclusion: 'failed' });
});

it('looks for an error that the timeout of a batch has hidden', () => {
  const slow = { end: 'timedOut', mayHideError: true, unfinished: { test: 'c' } } as const;
  const run = (ids: string, batch: number): BatchOutcome =>
    batch === 0 ? { ...exited('ab'), ...slow } : { ...exited(ids), ...(ids === 'a' && { error: 'leak' }) };
  expect(play('abc', {}, run)).toMatchObject({ log: '0abc 0c 0a 0b', conclusion: 'failed' });
});

describe.each([{ pattern: 'known' }, {}])('a quarantine of a case with %o that fails in each process', (fields) => {
  const cases = [{ ...one('known', 'failed'), ...fields }, one('other', 'passed')];
  const failed = { end: 'exited', hasFailed: true, mayHideError: true } as const;
  const playWith = (ids: string, quarantined: string) =>
    play(ids, { batching: isolate(), isQuarantined: ({ id }, { name }) => [id, name].includes(quarantined) }, (some) =>
      some === 'a' ? { ...failed, results: new Map([['a', { ms: 1, cases }]]) } : exited(some),
    );

  it('lets the run pass, and names the test that was not seen to pass without the case', () => {
    expect(playWith('ab', 'known')).toMatchObject({ conclusion: 'passed', unconfirmed: ['a'] });
  });

  it.each(['a', 'ab'])('needs no confirmation among the tests %s if it covers the whole test', (ids) => {
    expect(playWith(ids, 'a')).toMatchObject({ conclusion: 'passed', unconfirmed: [] });
  });
});

describe('a test that fails', () => {
  it('is retried on another machine, and is flaky if it passes there', () => {
    expect(play('abc', { retries: 2 }, (ids, batch) => exited(ids, batch === 0 ? 'ab' : 'b'))).toMatchObject({
      log: '0abc 1ab 0b',
      verdicts: 'flaky failed passed',
    });
  });

  it('is retried only within the total quota', () => {
    expect(play('abc', { totalRetries: 2 }, (ids) => exited(ids, ids)).log).toBe('0abc 1ab');
  });

  it('is retried on the same machine once the other one has left', () => {
    const scheduler = new Scheduler({ tests: testsOf('a') });
    const first = { id: '1', machine: '1', pool: '' };
    const second = { id: '2', machine: '2', pool: '' };
    for (const worker of [first, second]) scheduler.join(worker);
    scheduler.finish(scheduler.next(first, 0)!, exited('a', 'a'), 1);
    expect(scheduler.next(first, 1)).toBeNull();
    scheduler.leave(second);
    expect(scheduler.next(first, 1)?.tests).toHaveLength(1);
  });

  it('is retried by another worker of the same machine, until all have failed it', () => {
    const scheduler = new Scheduler({ tests: testsOf('a') });
    const first = { id: '1', machine: '1', pool: '' };
    const second = { ...first, id: '2' };
    for (const worker of [first, second]) scheduler.join(worker);
    scheduler.finish(scheduler.next(first, 0)!, exited('a', 'a'), 1);
    expect(scheduler.next(first, 1)).toBeNull();
    scheduler.finish(scheduler.next(second, 1)!, exited('a', 'a'), 2);
    expect(scheduler.next(first, 2)?.tests).toHaveLength(1);
  });

  it('has no retry beyond the default number if tests fail in all workers', () => {
    const tests = Array.from({ length: 120 }, (_, at) => ({ id: `${at}`, suite: 'S', name: `${at}`, group: `${at}` }));
    const scheduler = new Scheduler({ tests, retries: 2, batching: fixedSize({ size: 10 }) });
    const workers = Array.from('ab', (machine) => ({ id: machine, machine, pool: '' }));
    for (const worker of workers) scheduler.join(worker);
    let runs = 0;
    for (let round = 0; scheduler.open() > 0 && round < 10_000; round++) {
      const batch = scheduler.next(workers[round % workers.length]!, 0);
      if (batch === null) continue;
      runs += batch.tests.length;
      const results = new Map(batch.tests.map(({ id }) => [id, { ms: 1, cases: [one(id, 'failed')] }]));
      scheduler.finish(batch, { end: 'exited', results }, 1);
    }
    expect(scheduler.conclusion()).toBe('failed');
    expect(runs).toBe(2 * tests.length);
  });

  it.each([
    ['aaaa', 0],
    ['abcd', 0],
    ['abba', 0],
    ['aaa', 3],
    ['abc', 3],
  ])('passes although two workers on the machines %s are broken, with %i flaky tests', (machines, flaky) => {
    const broken = 2;
    const tests = Array.from({ length: 300 }, (_, at) => ({ id: `${at}`, suite: 'S', name: `${at}`, group: `${at}` }));
    const scheduler = new Scheduler({ tests, retries: 2, batching: fixedSize({ size: 10 }) });
    const workers = Array.from(machines, (machine, at) => ({ id: `${at}`, machine, pool: '' }));
    for (const worker of workers) scheduler.join(worker);
    // The first batch has used up its retries in the broken workers, so later tests are the flaky ones.
    const flakyIds = new Set(tests.slice(20, 20 + flaky).map(({ id }) => id));
    const runBatch = (at: number) => {
      const batch = scheduler.next(workers[at]!, 0);
      const status = (id: string) => (at < broken || flakyIds.delete(id) ? 'failed' : 'passed');
      const results = new Map(batch?.tests.map(({ id }) => [id, { ms: 1, cases: [one(id, status(id))] }]));
      if (batch !== null) scheduler.finish(batch, { end: 'exited', results }, 1);
    };
    for (let round = 1; scheduler.open() > 0 && round < 10_000; round++)
      for (const at of workers.keys()) if (at < broken || round % 50 === 0) runBatch(at);
    expect(scheduler.conclusion()).toBe('passed');
  });

  it('is retried on another machine, although other tests have failed there', () => {
    const scheduler = new Scheduler({ tests: testsOf('abcd'), retries: 1, batching: fixedSize({ size: 3 }) });
    const [other, first, second] = Array.from('baa', (machine, at) => ({ id: `${at}`, machine, pool: '' }));
    for (const worker of [other!, first!, second!]) scheduler.join(worker);
    const batches = [scheduler.next(other!, 0)!, scheduler.next(first!, 0)!];
    scheduler.finish(batches[0]!, exited('abc', 'abc'), 1);
    scheduler.finish(scheduler.next(second!, 1)!, exited('abc'), 2);
    scheduler.finish(batches[1]!, exited('d', 'd'), 2);
    expect(scheduler.next(second!, 2)).toBeNull();
    expect(scheduler.next(other!, 2)?.tests).toMatchObject([{ id: 'd' }]);
  });

  it('waits for a worker that is still starting, but not for ever', () => {
    const scheduler = new Scheduler({ tests: testsOf('a') });
    const first = { id: '1', machine: '1', pool: '' };
    scheduler.join(first);
    scheduler.finish(scheduler.next(first, 0, 1)!, exited('a', 'a'), 1);
    expect(scheduler.next(first, 1, 1)).toBeNull();
    expect(scheduler.next(first, 3_600_000, 1)?.tests).toHaveLength(1);
  });

  it('is not retried in quarantine', () => {
    expect(play('ab', { isQuarantined: ({ id }) => id === 'a' }, (ids) => exited(ids, 'a'))).toMatchObject({
      log: '0ab',
      verdicts: 'quarantined passed',
    });
  });

  it('is not excused by another case with its name', () => {
    const results = new Map([
      ['a', { ms: 1, cases: [one('x', 'failed'), one('x', 'passed'), one('x (2)', 'skipped')] }],
    ]);
    expect(
      play('a', {}, () => ({ end: 'exited', results })).cases.map(({ name, verdict }) => `${name} ${verdict}`),
    ).toEqual(['x failed', 'x (3) passed', 'x (2) skipped']);
  });

  it('counts once although its name differs in each run', () => {
    const outcome = (_: string, batch: number) => {
      const cases = (['passed', 'failed'] as const).map((status) => ({
        suite: 'a',
        name: status + batch,
        status,
        ms: 1,
      }));
      return { end: 'exited', results: new Map([['a', { ms: 1, cases }]]) } as const;
    };
    expect(play('a', {}, outcome).verdicts).toBe('passed failed');
  });

  it('fails in its own pool only', () => {
    expect(
      play('a', { pools: ['x', 'y'], retries: 0 }, (ids, batch) => exited(ids, batch === 0 ? '' : 'a')).verdicts,
    ).toBe('passed failed');
  });
});

describe('repetitions', () => {
  it.each([
    ['', 1],
    ['++++', 1],
    ['+-', 3],
    ['++++-', 1],
    ['--', 5],
  ])('after the results "%s" are %i', (results, count) => {
    expect(preventive({ minSuccessRate: 0.8, maxCount: 5 })(samples(results))).toBe(count);
  });

  it('are dropped once one has passed', () => {
    expect(
      play('a', { repetition: times(5), retries: 0 }, (ids, batch) => exited(ids, batch === 0 ? 'a' : '')).log,
    ).toBe('0a 1a');
  });

  it('all take place and all must pass, to reproduce a flaky test', () => {
    const { cases } = play('a', { repetition: times(4), passes: 'all', dropsUnneeded: false }, (ids, batch) =>
      exited(ids, batch === 1 ? 'a' : ''),
    );
    expect(cases).toMatchObject([{ verdict: 'failed', attempts: { length: 4 } }]);
  });
});

describe('a batch without results', () => {
  it('is halved until the test that hangs is alone', () => {
    const { log, cases } = play('abcdefgh', { retries: 0 }, (ids) =>
      ids.includes('c') ? { ...exited(''), end: 'timedOut' } : exited(ids),
    );
    expect(log).toBe('0abcdefgh 0abcd 0ab 0cd 0c 0d 0efgh');
    expect(cases.filter(({ verdict }) => verdict !== 'passed')).toMatchObject([
      { name: 'c', attempts: [{ message: 'it did not end in time' }] },
    ]);
  });

  it('needs no halving if the framework names the test', () => {
    const hang = (ids: string): BatchOutcome => ({
      ...exited(ids.split('c')[0]!),
      end: 'timedOut',
      unfinished: { test: 'c' },
    });
    expect(play('abcde', { retries: 0 }, (ids) => (ids.includes('c') ? hang(ids) : exited(ids))).log).toBe(
      '0abcde 0c 0de',
    );
  });

  it.each([
    [{ retries: 0 }, '0abcde 0cde', 'failed'],
    [{ retries: 1 }, '0abcde 0cde 1b', 'flaky'],
  ])('counts a crash against the test that the framework names, with %o', (options, log, verdict) => {
    const crash = { ...exited('a'), hasFailed: true, unfinished: { test: 'b' } } as const;
    expect(play('abcde', options, (ids, batch) => (batch === 0 ? crash : exited(ids)))).toMatchObject({
      log,
      verdicts: `passed ${verdict} passed passed passed`,
    });
  });

  const failsWith = (together: string) => (ids: string) =>
    ids.includes(together) ? ({ ...exited(''), hasFailed: true, output: 'oh' } as const) : exited(ids);

  it.each([
    [{}, 'failed'],
    [{ retries: 0 }, 'failed'],
    [{ totalRetries: 0 }, 'failed'],
    [{ passes: 'all' }, 'failed'],
    [{ retries: 0, isQuarantined: ({ id }) => id === 'b' }, 'flaky'],
    [{ excusesBatches: false, isQuarantined: ({ id }) => id === 'b' }, 'failed'],
  ] satisfies [Partial<SchedulerOptions>, string][])('is reported if its parts pass, with %o', (options, verdict) => {
    const { cases, conclusion } = play('abcd', options, failsWith('ab'));
    expect(cases.slice(4)).toMatchObject([{ test: null, verdict, attempts: [{ output: 'a\nb\n\noh' }, {}] }]);
    expect(conclusion).toBe(verdict === 'flaky' ? 'passed' : 'failed');
  });

  it.each([
    [{}, '0abc 0abc', 'flaky'],
    [{ excusesBatches: false }, '0abc 0a 0bc', 'failed'],
  ])('that fails only once runs with %o as %s, and is %s', (options, log, verdict) => {
    expect(play('abc', options, (ids, batch) => (batch === 0 ? failsWith('a')(ids) : exited(ids)))).toMatchObject({
      log,
      verdicts: `passed passed passed ${verdict}`,
    });
  });

  it('is not reported itself if one of its tests fails alone', () => {
    expect(play('abcd', { retries: 0 }, failsWith('c')).verdicts).toBe('passed passed failed passed');
  });

  it('runs again without a retry if its worker was lost, but only a limited number of times', () => {
    const lost = { ...exited(''), end: 'lost' } as const;
    expect(play('a', { retries: 0 }, (ids, batch) => (batch < 3 ? lost : exited(ids))).verdicts).toBe('passed');
    expect(play('a', { lostRetries: 1 }, () => lost)).toMatchObject({ log: '0a 0a', verdicts: 'notRun' });
  });

  it('never loses or fails a test, whatever happens to batches', async () => {
    const fault = fc.record({ end: fc.constantFrom('lost', 'timedOut', 'exited', 'stopped'), done: fc.nat(5) });
    await fc.assert(
      fc.property(fc.array(fault, { maxLength: 20 }), fc.integer({ min: 1, max: 9 }), (faults, size) => {
        const { cases } = play(
          'abcdefghi',
          { retries: 0, lostRetries: 20, batching: fixedSize({ size }) },
          (ids, batch) => {
            const next = faults[batch];
            return next === undefined || ids.length === 1
              ? exited(ids)
              : { ...exited(ids.slice(0, next.done)), end: next.end };
          },
        );
        expect(cases.map(({ verdict, attempts }) => [verdict, attempts.length])).toEqual(Array(9).fill(['passed', 1]));
      }),
    );
  });
});

describe('the tests of a unit', () => {
  const tests = testsOf('abcde').map((test) => ({ ...test, unit: test.id < 'd' ? 'abc' : 'de' }));
  const crashAt = (id: string) => (ids: string) =>
    ids.includes(id)
      ? ({ ...exited(ids.split(id)[0]!), hasFailed: true, unfinished: { test: id } } as const)
      : exited(ids);

  it('stay together and in order, also for a retry', () => {
    const history = ({ id }: { id: string }) => samples('+', id === 'e' ? 100 : 1);
    const played = play('', { tests, history, batching: isolate() }, (ids) =>
      exited(ids, ids.includes('a') ? 'c' : ''),
    );
    expect(played).toMatchObject({ log: '0de 0abc 1abc 0abc', verdicts: 'passed passed failed passed passed' });
  });

  it('run without an earlier one only when it has crashed in all its runs', () => {
    expect(play('', { tests, retries: 1 }, crashAt('b'))).toMatchObject({
      log: '0abcde 0de 1abc 0c',
      verdicts: 'passed failed passed passed passed',
    });
    expect(play('', { tests }, (ids, batch) => (batch === 0 ? crashAt('b')(ids) : exited(ids))).log).toBe(
      '0abcde 0de 1abc',
    );
  });

  it('all fail if the command does not report them', () => {
    expect(play('', { tests, retries: 0 }, (ids) => exited(ids.replace('bc', '')))).toMatchObject({
      log: '0abcde 0abc',
      verdicts: 'passed failed failed passed passed',
    });
  });

  it('each get a verdict, and no failure is lost, whatever happens to batches', async () => {
    const fault = fc.record({
      end: fc.constantFrom('lost', 'timedOut', 'exited', 'stopped'),
      done: fc.nat(5),
      isNamed: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(fault, { maxLength: 12 }), fc.boolean(), fc.nat(2), (faults, sharesProcess, retries) => {
        const { cases, conclusion } = play('', { tests, sharesProcess, retries, lostRetries: 20 }, (ids, batch) => {
          const { end = 'exited', done = ids.length, isNamed = false } = faults[batch] ?? {};
          const crash = isNamed && done < ids.length && { hasFailed: true as const, unfinished: { test: ids[done]! } };
          return { ...exited(ids.slice(0, done), 'e'), end, ...crash };
        });
        expect(conclusion).toBe('failed');
        expect(cases.some(({ verdict }) => verdict === 'notRun')).toBe(false);
      }),
    );
  });
});

describe('in a shared process, a failure that disappears alone', () => {
  it('is a failure if it comes back with its neighbours', () => {
    const { log, cases } = play('abc', { sharesProcess: true }, (ids) => exited(ids, ids.includes('a') ? 'b' : ''));
    expect(log).toBe('0abc 1b 1abc 0abc');
    expect(cases.map(({ verdict, attempts }) => `${verdict} ${attempts.length}`)).toEqual([
      'passed 1',
      'failed 3',
      'passed 1',
    ]);
    expect(cases[1]!.attempts[2]!.message).toContain('it passes alone');
  });

  it('is flaky if it passes with them, and several share that run', () => {
    expect(play('abc', { sharesProcess: true }, (ids, batch) => exited(ids, batch === 0 ? 'bc' : 'a'))).toMatchObject({
      log: '0abc 1bc 1abc',
      verdicts: 'passed flaky flaky',
    });
  });
});

it('idle workers take over the rest of a batch that is late, and each test runs once', () => {
  const tests = Array.from({ length: 40 }, (_, at) => ({
    id: `${at}`,
    suite: '',
    name: `${at}`,
    group: '',
    ms: at < 10 ? 5000 : 1000,
  }));
  const run = (claimsUnits: boolean) =>
    simulate(
      { tests, workers: 2, startupMs: 500 },
      { claimsUnits, batching: fixedSize({ size: 20 }), history: () => samples('+', 1000) },
    );
  const { totalMs, lowerBoundMs, report } = run(true);
  expect(run(false).totalMs).toBe(60_500);
  expect(totalMs).toBeLessThan(1.15 * lowerBoundMs);
  expect(report.cases.map(({ attempts }) => attempts.length)).toEqual(Array(40).fill(1));
});

it('an error outside of the tests fails the run', () => {
  expect(play('a', {}, (ids) => ({ ...exited(ids), error: 'unhandled' })).verdicts).toBe('passed failed');
});

describe('the strategies', () => {
  const history: SchedulerOptions['history'] = ({ id }) =>
    ({ a: samples('++-', 10), b: samples('-+', 30), c: samples('++', 20) })[id] ?? [];

  it.each([
    [{}, '0d 0b 0c 0a'],
    [{ failedFirst: true }, '0a 0d 0b 0c'],
    [{ sorting: bySuccessRate('descending') }, '0c 0a 0b 0d'],
    [{ batching: bySuite() }, '0cd 0ab'],
    [{ batching: fixedSize({ size: 3, lastMile: 2 }) }, '0bd 0c 0a'],
    [{ batching: fixedSize({ size: 4, durationMs: 40 }) }, '0d 0bc 0a'],
    [{ batching: fixedSize({ size: 4 }), batchTests: 3 }, '0bcd 0a'],
  ])('%o give the batches %s', (options, log) => {
    expect(play('abcd', { history, batching: isolate(), ...options }).log).toBe(log);
  });

  it('shuffle by a seed', () => {
    const [first, same, other] = [1, 1, 2].map(
      (seed) => play('abcdefgh', { batching: isolate(), sorting: randomOrder(seed) }).log,
    );
    expect(first === same).toBe(true);
    expect(first === other).toBe(false);
  });

  it.each([1, 2, 3])(
    'by default end within 10 percent of the lower bound, and before fixed shards (seed %i)',
    (seed) => {
      const { tests, history: known } = simulatedSuite({ tests: 2000, medianMs: 200 }, seed);
      const scenario = { tests, workers: 8, startupMs: 1000 };
      const { totalMs, lowerBoundMs } = simulate(scenario, { history: known });
      expect(totalMs).toBeGreaterThan(lowerBoundMs);
      expect(totalMs).toBeLessThan(Math.min(1.1 * lowerBoundMs, fixedShardsMs(scenario)));
    },
  );
});
