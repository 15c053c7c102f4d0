import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CoverageMerger } from '../../../../node/test-runs/coverage/coverage-merger.ts';
import { Dispatcher } from '../../../../node/test-runs/dispatch/dispatcher.ts';
import { Steps } from '../../../../node/test-runs/dispatch/steps.ts';
import type { Framework } from '../../../../node/test-runs/frameworks/common/framework.ts';
import { RunSecrets } from '../../../../node/test-runs/project/run-secrets.ts';
import {
  type FinishedStep,
  type Slot,
  type StepControl,
  throwAsLoss,
  WorkerLost,
} from '../../../../node/test-runs/workers/workspace.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { fixedSize, isolate } from '../../../../src/testing/batching.ts';
import { Scheduler, type SchedulerOptions } from '../../../../src/testing/scheduler.ts';
import { times } from '../../../../src/testing/strategies.ts';

type Answer = Partial<FinishedStep> | ((control: StepControl) => Promise<Partial<FinishedStep>>);

const OK = { exitCode: 0 };
const FAILS = { exitCode: 1 };
const CRASHES = { exitCode: 139 };
const GONE = () => Promise.reject(new WorkerLost('gone', 'giveUp'));
const LOST = () => Promise.reject(new WorkerLost('lost'));

/** Its tests are files, whose results follow from the exit code. */
const frameworkOf = (length: number): Framework => ({
  name: 'fake',
  startupMs: 0,
  list: { script: 'list' },
  readList: async () => Array.from({ length }, (_, at) => ({ id: `t${at}`, suite: `t${at}`, name: null, group: '' })),
  run: () => ({ script: 'run' }),
  async readResults(tests, { exitCode }) {
    if (exitCode === CRASHES.exitCode) return { results: new Map(), unfinished: { test: tests[0]!.id, name: 'case' } };
    const status = exitCode === 0 ? 'passed' : 'failed';
    return {
      results: new Map(tests.map(({ id, suite }) => [id, { ms: 1, cases: [{ suite, name: 'case', status, ms: 1 }] }])),
    };
  },
});

/** Its workers give these answers to their steps, and repeat the last one. Listing always works. */
function slotOf(machine: string, ...answers: readonly Answer[]): Slot {
  let at = 0;
  return {
    pool: '',
    open: async () => ({
      machine,
      pool: '',
      mask: (text) => text,
      reset: async () => undefined,
      mirror: async (folder) => ({ exitCode: null, output: '', folder, root: '/', hasGrown: false }),
      claim: async () => 0,
      async run({ script }, folder, control) {
        const answer: Answer = script === 'list' ? OK : (answers[at++] ?? answers.at(-1)!);
        const ran = typeof answer === 'function' ? await answer(control) : answer;
        return { exitCode: 0, output: '', folder, root: '/', ...ran };
      },
      [Symbol.asyncDispose]: async () => undefined,
    }),
  };
}

interface Options extends Omit<SchedulerOptions, 'tests'> {
  readonly length?: number;
  readonly setup?: string;
  readonly device?: string;
  readonly signal?: AbortSignal;
  readonly framework?: Partial<Framework>;
  readonly now?: () => number;
  readonly onEvent?: (event: { readonly kind: string }) => void;
}

/** @returns the conclusion, and how each batch has ended */
async function dispatch(
  slots: readonly Slot[],
  { length = 1, setup, device, signal, framework, now = () => 0, onEvent = () => undefined, ...options }: Options = {},
) {
  const scheduler = await new Dispatcher({
    site: { pools: [''], slots },
    steps: new Steps({ ...frameworkOf(length), ...framework }, new CoverageMerger(), {
      setup,
      device,
      secrets: new RunSecrets({}, null),
    }),
    schedule: (tests) => new Scheduler({ tests, batching: isolate(), ...options }),
    now,
    onEvent,
  }).run(signal ?? new AbortController().signal);
  return [scheduler.conclusion(), ...scheduler.report().batches.map(({ end }) => end)];
}

describe('a refusal of the token', () => {
  const refusal = (status: number) => new ApiError({ code: 'forbidden', status, detail: 'no access' } as never, '');

  it.each([401, 403])('ends the run with one message (%d)', async (status) => {
    const denied = () => Promise.reject(refusal(status)).catch(throwAsLoss);
    const kinds: string[] = [];
    const options = { length: 4, onEvent: ({ kind }: { readonly kind: string }) => void kinds.push(kind) };
    const unopened = { pool: '', open: denied };
    await expect(dispatch([unopened, { ...unopened }], options)).rejects.toMatchObject({ status });
    expect(kinds).toEqual([]);
    const [conclusion] = await dispatch([slotOf('a', denied), slotOf('b', denied)], options);
    expect([conclusion, kinds]).toEqual(['incomplete', ['workerLost']]);
  });

  it.each([
    [409, undefined, 'replace'],
    [409, 'giveUp', 'giveUp'],
    [503, 'giveUp', 'replace'],
  ] as const)('is not assumed for other errors (%d, %s)', (status, afterRefusal, next) => {
    expect(() => throwAsLoss(refusal(status), afterRefusal)).toThrow(expect.objectContaining({ next }));
  });
});

describe('Dispatcher', () => {
  const twice = { repetition: times(2), passes: 'all', dropsUnneeded: false, lostRetries: 0 } as const;
  const checked = { hasFinalCheck: true, framework: { conclude: () => ({ script: 'check' }) } };
  const phone = { setup: 'install', device: 'android', retries: 0 };

  it.each<[string, readonly Answer[], Options, readonly string[]]>([
    ['a worker is replaced', [LOST, OK], { retries: 0 }, ['passed', 'lost', 'exited']],
    ['no worker is left for a retry', [FAILS, GONE], {}, ['incomplete', 'exited', 'lost']],
    ['a retry is lost too often', [FAILS, LOST], { lostRetries: 0 }, ['incomplete', 'exited', 'lost']],
    ['a repetition is lost too often', [OK, LOST], twice, ['incomplete', 'exited', 'lost']],
    ['a failure is certain before a loss', [FAILS, GONE], twice, ['failed', 'exited', 'lost']],
    ['the final check passes', [OK], checked, ['passed', 'exited']],
    ['the final check fails', [OK, FAILS], checked, ['failed', 'exited']],
    ['the final check is repeated after a loss', [OK, LOST, FAILS], checked, ['failed', 'exited']],
    ['no worker is left for the final check', [OK, GONE], checked, ['incomplete', 'exited']],
    [
      'no worker is left, but the results suffice and there is nothing to check',
      [OK, GONE],
      { ...twice, passes: 'any', hasFinalCheck: true, framework: { conclude: () => null } },
      ['passed', 'exited', 'lost'],
    ],
    ['a device is gone', [OK, FAILS], phone, ['incomplete', 'lost']],
    ['a test fails on a device that works', [OK, FAILS, OK], phone, ['failed', 'exited']],
    ['a setup without a device is not repeatable', [OK, FAILS], { setup: 'mkdir', retries: 0 }, ['failed', 'exited']],
    [
      'a quarantined case hides others by a crash',
      [CRASHES],
      { retries: 0, isQuarantined: (_, { name }) => name === 'case' },
      ['failed', 'exited'],
    ],
    [
      'a quarantined file crashes',
      [CRASHES],
      { retries: 0, isQuarantined: ({ id }) => id === 't0' },
      ['passed', 'exited'],
    ],
  ])('concludes a run in which %s', async (_, answers, options, expected) => {
    expect(await dispatch([slotOf('a', ...answers)], options)).toEqual(expected);
  });

  it('runs all tests on the machine that is left', async () => {
    const ends = await dispatch([slotOf('a', GONE), slotOf('b', OK)], { length: 2 });
    expect(ends.filter((end) => end !== 'lost')).toEqual(['passed', 'exited', 'exited']);
  });

  it('lets an idle worker take over units, although the batch ends before the claim is answered', async () => {
    const [claimed, log] = [Promise.withResolvers<void>(), [] as string[]];
    const slow = slotOf('a', () => claimed.promise.then(() => OK));
    const claim = async (first: number, last: number) => {
      claimed.resolve();
      await new Promise((later) => setTimeout(later, 20));
      log.push(`claim ${first}-${last}`);
      return 1;
    };
    const slots = [1, 2].map((): Slot => ({
      ...slow,
      open: async (...args) => ({ ...(await slow.open(...args)), claim }),
    }));
    const { readResults } = frameworkOf(0);
    const framework: Partial<Framework> = {
      readResults(tests, ran) {
        log.push(tests.map(({ id }) => id).join());
        return readResults(tests, ran);
      },
    };
    let now = 0;
    const options = {
      length: 2,
      framework,
      claimsUnits: true,
      batching: fixedSize({ size: 2 }),
      now: () => (now += 1000),
    };
    expect(await dispatch(slots, options)).toEqual(['passed', 'exited', 'exited']);
    expect([log[0], ...log.slice(1).toSorted()]).toEqual(['claim 1-1', 't0', 't1']);
  });

  it('restores the files of a worker after listing and before a retry', async () => {
    const [slot, reset] = [slotOf('a', OK, FAILS, OK), vi.fn(async () => undefined)];
    await dispatch([{ ...slot, open: async (...args) => ({ ...(await slot.open(...args)), reset }) }], { length: 2 });
    expect(reset).toHaveBeenCalledTimes(2);
  });

  it('fails a command that reports no results, although retries are left', async () => {
    const [conclusion, ...ends] = await dispatch([slotOf('a', CRASHES)], { retries: 500, totalRetries: 500 });
    expect([conclusion, ends.length]).toEqual(['failed', 100]);
  });

  it('gives up a worker whose setup hangs', async () => {
    const slot = slotOf('a', async ({ signal }) => {
      vi.runAllTimers();
      return { exitCode: signal.aborted ? null : 0 };
    });
    onTestFinished(() => void vi.useRealTimers());
    const open: Slot['open'] = (...args) => {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
      return slot.open(...args);
    };
    await expect(dispatch([{ ...slot, open }], phone)).rejects.toThrow('--setup printed nothing for 10');
  });

  it('returns the results after an interrupt although a machine is frozen', async () => {
    const interrupt = new AbortController();
    const begun = Promise.withResolvers<void>();
    const slot = slotOf('a', async () => {
      begun.resolve();
      return OK;
    });
    const frozen: Slot = { pool: '', open: () => new Promise(() => undefined) };
    const ended = dispatch([slot, frozen], { length: 2, signal: interrupt.signal });
    await begun.promise;
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    interrupt.abort();
    vi.runAllTimers();
    expect((await ended)[0]).toBe('incomplete');
  });
});
