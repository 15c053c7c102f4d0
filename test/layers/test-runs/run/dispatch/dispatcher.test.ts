import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CoverageMerger } from '../../../../../layers/test-runs/run/coverage/coverage-merger.ts';
import { Dispatcher } from '../../../../../layers/test-runs/run/dispatch/dispatcher.ts';
import { Steps } from '../../../../../layers/test-runs/run/dispatch/steps.ts';
import { APP_REFUSED, type Framework } from '../../../../../layers/test-runs/run/frameworks/common/framework.ts';
import { RunSecrets } from '../../../../../layers/test-runs/run/project/run-secrets.ts';
import { deviceTypeOf, SharedDevices } from '../../../../../layers/test-runs/run/workers/shared-devices.ts';
import {
  type FinishedStep,
  type Site,
  type Slot,
  type StepControl,
  throwAsLoss,
  WorkerLost,
} from '../../../../../layers/test-runs/run/workers/workspace.ts';
import { abortable, ConditionVariable } from '../../../../../src/async/wait.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { ApiError } from '../../../../../src/client/http/client-error.ts';
import { fixedSize, isolate } from '../../../../../src/testing/batching.ts';
import { Scheduler, type SchedulerOptions } from '../../../../../src/testing/scheduler.ts';
import { times } from '../../../../../src/testing/strategies.ts';

type Answer = Partial<FinishedStep> | ((control: StepControl) => Promise<Partial<FinishedStep>>);

const OK = { exitCode: 0 };
const FAILS = { exitCode: 1 };
const CRASHES = { exitCode: 139 };
const UNSUITED = { exitCode: 0, output: 'unsuited' };
const GONE = () => Promise.reject(new WorkerLost('gone', 'giveUp'));
const LOST = () => Promise.reject(new WorkerLost('lost'));

/** Returns a framework whose tests are files, and whose results follow from the exit code. */
const frameworkOf = (length: number): Framework => ({
  name: 'fake',
  startupMs: 0,
  list: { script: 'list' },
  readList: async () => Array.from({ length }, (_, at) => ({ id: `t${at}`, suite: `t${at}`, name: null, group: '' })),
  run: () => ({ script: 'run' }),
  async readResults(tests, { exitCode, output }) {
    if (exitCode === CRASHES.exitCode) return { results: new Map(), unfinished: { test: tests[0]!.id, name: 'case' } };
    const unsuited = output === UNSUITED.output && { isUnsuited: true as const };
    const status = unsuited ? 'skipped' : exitCode === 0 ? 'passed' : 'failed';
    return {
      results: new Map(
        tests.map(({ id, suite }) => [id, { ms: 1, ...unsuited, cases: [{ suite, name: 'case', status, ms: 1 }] }]),
      ),
    };
  },
});

/** Returns a slot whose workers give these answers to their steps and repeat the last one. Listing always works. */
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
  readonly devices?: Site['devices'];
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
  {
    length = 1,
    setup,
    device,
    devices,
    signal,
    framework,
    now = () => 0,
    onEvent = () => undefined,
    ...options
  }: Options = {},
) {
  const scheduler = await new Dispatcher({
    site: { pools: options.pools ?? [''], slots, devices },
    steps: new Steps(
      { ...frameworkOf(length), ...framework },
      {
        coverage: new CoverageMerger(),
        setup,
        device,
        secrets: new RunSecrets({}, null),
      },
    ),
    schedule: (tests) => new Scheduler({ tests, batching: isolate(), ...options }),
    now,
    onEvent,
  }).run(signal ?? new AbortController().signal);
  return [scheduler.conclusion(), ...scheduler.report().batches.map(({ end }) => end)];
}

/** Gives the first free device to the oldest request. The first letter of a serial is its ABI and model. */
function farmOf(...serials: string[]) {
  const held = new Set<string>();
  const changed = new ConditionVariable();
  const queue = new Set<{ readonly run: object }>();
  const free = (): string | undefined => serials.find((serial) => !held.has(serial));
  async function take(run: object, signal: AbortSignal): Promise<string> {
    const request = { run };
    queue.add(request);
    try {
      while ([...queue][0] !== request || free() === undefined) await abortable(changed.next(), signal);
      return [...held.add(free()!)].at(-1)!;
    } finally {
      queue.delete(request);
      changed.notify();
    }
  }
  type Run = Options & { readonly usesSerial?: (serial: string | undefined) => boolean };
  /** @param answersOf those of each worker on this device */
  async function start(answersOf: (serial: string) => readonly Answer[], run: Run = {}): Promise<string | undefined> {
    const open: Slot['open'] = async (signal, onPlaced) => {
      const serial = await take(run, signal);
      const workspace = await slotOf('m', ...answersOf(serial)).open(signal, onPlaced);
      const release = async (): Promise<void> => {
        if (held.delete(serial)) changed.notify();
      };
      const deviceType = deviceTypeOf({ 'device-model': serial[0]! });
      return { ...workspace, serial, deviceType, pool: run.pools ? serial[0]! : '', [Symbol.asyncDispose]: release };
    };
    const slots: Slot[] = [];
    const growTo = (workers: number): Slot[] => {
      const added = Array.from({ length: workers - slots.length }, () => ({ pool: null, open }));
      slots.push(...added);
      return added;
    };
    const measure = async () => {
      const devices = serials.map((serial) => ({ serial, abi: serial[0]!, 'device-model': serial[0]! }));
      const contended = queue.values().some((request) => request.run !== run);
      return [{ os: '', arch: '', runners: 1, jobs: serials.length, devices, contended }];
    };
    const options = { ...run, poolBy: run.pools ? ['abi'] : [], checkMs: 1, patienceMs: Infinity };
    const devices = new SharedDevices({ measure, growTo }, options);
    return (await dispatch(growTo(serials.length), { ...run, devices }))[0];
  }
  return { serials, held, start };
}

describe('shared devices', () => {
  const turns = (): (() => number) => {
    let ms = 0;
    return () => (ms += LIMITS.testDeviceTurnMs);
  };

  it('go to a second run while the first has tests left', async () => {
    const farm = farmOf('a1');
    const stop = new AbortController();
    const first = farm.start(() => [OK], { repetition: times(1e9), passes: 'all', now: turns(), signal: stop.signal });
    expect(await farm.start(() => [OK])).toBe('passed');
    stop.abort();
    expect(await first).toBe('incomplete');
  });

  it('stay with a run while no other waits', async () => {
    const answersOf = vi.fn(() => [OK]);
    await farmOf('a1').start(answersOf, { length: 10, now: turns() });
    expect(answersOf).toHaveBeenCalledOnce();
  });

  it('are exchanged by runs that hold what the other needs', async () => {
    const farm = farmOf('a1');
    const first = farm.start(() => [OK], { pools: ['a', 'x'] });
    farm.serials.push('x1');
    expect(await Promise.all([first, farm.start(() => [OK], { pools: ['a', 'x'] })])).toEqual(['passed', 'passed']);
  });

  it('are used when they appear later', async () => {
    const farm = farmOf('a1');
    const late = Promise.withResolvers<typeof OK>();
    const release = async (): Promise<typeof OK> => (late.resolve(OK), OK);
    const ended = farm.start((serial) => [serial === 'a1' ? () => late.promise : release], { length: 2 });
    farm.serials.push('a2');
    expect(await ended).toBe('passed');
  });

  it('add their pool when they appear later', async () => {
    const farm = farmOf('a1');
    const late = Promise.withResolvers<typeof OK>();
    const plug = (): Promise<typeof OK> => (farm.serials.push('x1'), late.promise);
    const answersOf = (serial: string): Answer[] => (serial === 'a1' ? [plug] : (late.resolve(OK), [FAILS]));
    expect(await farm.start(answersOf, { pools: ['a'] })).toBe('failed');
  });

  it('leave a test and its retries to the type that it is meant for, even if that is busy', async () => {
    const farm = farmOf('x1');
    const tried = Promise.withResolvers<typeof OK>();
    const first = farm.start(() => [() => tried.promise], { usesSerial: (serial) => serial === 'x1' });
    farm.serials.push('a1');
    const unsuited = vi.fn(async () => UNSUITED);
    const suited = vi.fn(async () => FAILS);
    const run = { retries: 2, onEvent: () => tried.resolve(OK) };
    const second = farm.start((serial) => [serial === 'a1' ? unsuited : suited], run);
    expect(await Promise.all([first, second])).toEqual(['passed', 'failed']);
    expect(unsuited.mock.calls.length).toBe(1);
    expect(suited.mock.calls.length).toBe(3);
  });

  it('skip a test that is meant for none of their types', async () => {
    const answer = vi.fn(async () => UNSUITED);
    expect(await farmOf('a1', 'a2', 'x1').start(() => [answer])).toBe('passed');
    expect(answer).toHaveBeenCalledTimes(2);
  });

  it('do not pass an app that one of them refuses, nor a pool that cannot install it', async () => {
    const framework = { device: { install: { script: 'install' }, inspect: { script: 'inspect' } } };
    const start = (exitCode: number, run: Options = {}) =>
      farmOf('a1', 'x1').start((serial) => [serial === 'a1' ? OK : { exitCode }], { framework, ...run });
    await expect(start(APP_REFUSED)).rejects.toThrow('the installation failed on x1');
    expect(await start(1)).toBe('passed');
    expect(await start(1, { pools: ['a', 'x'] })).toBe('incomplete');
  });

  it('run no tests if their serial is excluded', async () => {
    const run = { length: 4, retries: 0, usesSerial: (serial?: string) => serial === 'a2' };
    expect(await farmOf('a1', 'a2').start((serial) => [serial === 'a2' ? OK : FAILS], run)).toBe('passed');
  });

  it('are awaited if the only free one cannot install the app', async () => {
    const farm = farmOf('a1');
    const rejected = Promise.withResolvers<typeof OK>();
    const first = farm.start(() => [() => rejected.promise], { usesSerial: (serial) => serial === 'a1' });
    farm.serials.push('a2');
    const run = { setup: 'install', onEvent: () => rejected.resolve(OK) };
    const second = farm.start((serial) => [serial === 'a1' ? OK : FAILS], run);
    expect(await Promise.all([first, second])).toEqual(['passed', 'passed']);
  });

  it('are not awaited if none can install the app', async () => {
    const farm = farmOf('a1', 'a2');
    farm.held.add('a2');
    const ended = farm.start(() => [FAILS], { setup: 'install' });
    farm.serials.pop();
    await expect(ended).rejects.toThrow('--setup failed');
  });
});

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
    expect(conclusion).toBe('incomplete');
    expect(kinds).toEqual(['workerLost']);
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

  it.each([
    ['one network', 'free', 'n1', 1],
    ['two networks', 'free', 'n2', 2],
    ["the user's server", 'served', 'n1', 2],
  ])('gives a port to one worker of each network, with %s', async (_, state, network, count) => {
    const used = new Set<string>();
    const refused = new Set<string>();
    const changed = new ConditionVariable();
    const runs = (machine: string) => async (): Promise<Partial<FinishedStep>> => {
      used.add(machine);
      changed.notify();
      while (used.size + refused.size < 2) await changed.next();
      return OK;
    };
    const found = (name: string): Answer => ({ output: `quorate-port ${state} ${name} port 3000\n` });
    const slots = [slotOf('a', found('n1'), runs('a')), slotOf('b', found(network), runs('b'))];
    const onEvent = ({ kind }: { readonly kind: string }): void => {
      if (kind === 'notice') refused.add(kind);
      changed.notify();
    };
    const framework = { findPorts: () => ({ script: 'ports' }) };
    expect(await dispatch(slots, { length: 2, framework, onEvent })).toEqual(['passed', 'exited', 'exited']);
    expect(used.size).toBe(count);
  });

  it('does not look for the ports of a worker that has its own network', async () => {
    const slot = slotOf('a', OK);
    const open: Slot['open'] = async (...args) => ({ ...(await slot.open(...args)), hasOwnNetwork: true });
    const framework = { findPorts: () => expect.unreachable() };
    expect(await dispatch([{ ...slot, open }], { framework })).toEqual(['passed', 'exited']);
  });

  it.each([
    ['conclude', OK],
    ['report', FAILS],
  ])('runs only `%s` after the tests, and repeats it after a loss', async (expected, tests) => {
    const asked: string[] = [];
    const stepOf = (script: string) => () => ({ script: asked[asked.push(script) - 1]! });
    const framework = { conclude: stepOf('conclude'), report: stepOf('report') };
    await dispatch([slotOf('a', tests, LOST, OK)], { hasFinalCheck: true, retries: 0, framework });
    expect(asked).toEqual([expected, expected]);
  });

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
      [CRASHES, OK],
      { length: 2, retries: 0, isQuarantined: ({ id }) => id === 't0' },
      ['passed', 'exited', 'exited'],
    ],
  ])('concludes a run in which %s', async (_, answers, options, expected) => {
    expect(await dispatch([slotOf('a', ...answers)], options)).toEqual(expected);
  });

  it('ends after maxFailures, although a slot is still waiting for a machine', async () => {
    const queued: Slot = { pool: '', open: (signal) => abortable(new Promise(() => undefined), signal) };
    const ends = await dispatch([slotOf('a', FAILS), queued], { length: 3, retries: 1, maxFailures: 1 });
    expect(ends).toEqual(['failed', 'exited', 'exited']);
  });

  it('runs all tests on the machine that is left', async () => {
    const ends = await dispatch([slotOf('a', GONE), slotOf('b', OK)], { length: 2 });
    expect(ends.filter((end) => end !== 'lost')).toEqual(['passed', 'exited', 'exited']);
  });

  it('lets an idle worker take over units, although the batch ends before the claim is answered', async () => {
    const claimed = Promise.withResolvers<void>();
    const log = [] as string[];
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
    const slot = slotOf('a', OK, FAILS, OK);
    const reset = vi.fn(async () => undefined);
    await dispatch([{ ...slot, open: async (...args) => ({ ...(await slot.open(...args)), reset }) }], { length: 2 });
    expect(reset).toHaveBeenCalledTimes(2);
  });

  it('fails a command that reports no results, although retries are left', async () => {
    const [conclusion, ...ends] = await dispatch([slotOf('a', CRASHES)], { retries: 500, totalRetries: 500 });
    expect(conclusion).toBe('failed');
    expect(ends.length).toBe(100);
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
