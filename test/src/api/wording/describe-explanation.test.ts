import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type ExplanationView, toExplanationView } from '../../../../src/api/views/explanation-view.ts';
import { describeExplanation, withShortIds } from '../../../../src/api/wording/describe-explanation.ts';
import { remedyFor } from '../../../../src/api/wording/remedy.ts';
import { isBlocked, type Queued } from '../../../../src/api/wording/wait-cause.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { queuedExplanation as queued } from '../../../support/command-line/fake-api.ts';
import { amounts, assign, I1, jobId, register, setQueue, submit, TestReplica } from '../../builders.ts';

const machines = fc.record({
  cpu: fc.constantFrom(2, 4),
  free: fc.nat(2),
  gpu: fc.nat(2),
  zone: fc.constantFrom('a', 'a', 'b'),
  state: fc.constantFrom('ready', 'ready', 'ready', 'draining', 'lost'),
});
const situations = fc.record({
  runners: fc.array(machines, { maxLength: 4 }),
  cpu: fc.constantFrom(2, 2, 3, 5),
  gpu: fc.constantFrom(0, 0, 2),
  restriction: fc.constantFrom('none', 'none', 'none', 'none', 'paused', 'limit'),
});
type Situation = typeof situations extends fc.Arbitrary<infer Value> ? Value : never;

function explainIn({ runners, cpu, gpu, restriction }: Situation): Queued {
  const replica = TestReplica.founded();
  for (const [at, one] of runners.entries()) {
    const runner = `runner-${at}` as NodeId;
    replica.system(register(runner, I1, amounts({ cpuMilli: 1000 * one.cpu, gpu: one.gpu }), { zone: one.zone }));
    replica.local(submit(at + 1, { spec: { resources: { cpu: one.cpu - one.free } } }));
    replica.system(assign(at + 1, 1, runner));
    if (one.state === 'lost') replica.system({ kind: 'loseRunner', runner, incarnation: I1 });
    if (one.state === 'draining') replica.local({ kind: 'drainRunner', runner, mode: 'drain' });
  }
  replica.local(submit(9, { spec: { queue: 'q', resources: { cpu, gpu }, constraints: ['zone == a'] } }));
  if (restriction !== 'none')
    replica.local(setQueue('q', restriction === 'paused' ? { state: restriction } : { limits: { cpuMilli: 1000 } }));
  return toExplanationView(replica.state, replica.job(9)) as Queued;
}

/** The first line and the advice, derived from the situation alone. */
function answerTo({ runners, cpu, gpu, restriction }: Situation): readonly [answer: string | RegExp, advice: string] {
  if (restriction === 'paused') return ['queue q is paused', 'resume'];
  if (restriction === 'limit') return [`queue q is limited to 1 CPU, and the job requests ${cpu}`, 'raise'];
  if (runners.length === 0) return ['the cluster has no runners', 'suits the job'];
  if (runners.every(({ zone }) => zone !== 'a')) return ['no runner matches "zone == a"', 'remove this constraint'];
  const largest = Math.max(...runners.map((one) => one.cpu));
  if (largest < cpu) return [`${cpu} CPUs, and no runner has more than ${largest}`, 'CPUs, or add'];
  if (runners.every((one) => one.gpu < gpu)) return ['2 GPUs, and no runner has', 'with 2 GPUs'];
  const suitable = runners.filter((one) => one.zone === 'a' && one.cpu >= cpu && one.gpu >= gpu);
  if (suitable.length === 0) return [/no runner that it may use has .* and /, 'all of these'];
  const ready = suitable.filter(({ state }) => state === 'ready');
  const states = ['lost', 'draining'].filter((state) => suitable.some((one) => one.state === state));
  if (ready.length === 0)
    return [new RegExp(`suits it is ${states.join(' or ')}$`), states.includes('draining') ? 'undrain' : 'lost'];
  const fitting = ready.filter(({ free }) => free >= cpu).length;
  if (fitting > 0) return [`its turn; ${fitting} runner`, 'nothing'];
  const free = Math.max(...ready.map((one) => one.free));
  return [
    `${cpu} CPUs, and the ready runners that suit it have ${free === 0 ? 'none' : `at most ${free}`} free`,
    'wait',
  ];
}

it('answers in the first line, and its figures and advice agree with that', async () => {
  const seen = new Set<string>();
  const agrees = (situation: Situation): void => {
    const explanation = explainIn(situation);
    const [answer, advice] = answerTo(situation);
    seen.add(advice);
    const [first, ...details] = describeExplanation(explanation);
    expect(first).toMatch(answer);
    expect(remedyFor(explanation)?.text ?? 'nothing').toContain(advice);
    const mayStart = advice === 'wait' || advice === 'nothing';
    expect(isBlocked(explanation)).toBe(!mayStart);
    const counted = details.reduce((sum, line) => sum + Number(/^ {2}(\d+) runner/.exec(line)?.[1] ?? 0), 0);
    if (situation.restriction === 'none') expect(counted + explanation.fitting).toBe(situation.runners.length);

    const { obstacles: _, ...ofOldCluster } = explanation;
    if (mayStart) expect(isBlocked(ofOldCluster)).toBe(false);
    const text = [first, ...details, ...describeExplanation(ofOldCluster)].join('\n');
    for (const [, wanted, most] of text.matchAll(/(\d+) [CG]PUs.*(?:at most|more than) (\d+)/g))
      expect(Number(most), text).toBeLessThan(Number(wanted));
  };
  await fc.assert(fc.property(situations, agrees), { numRuns: 300, seed: 1 });
  expect(seen.size).toBe(11);
});

const ONE = { runners: 1, able: 1 };
const LIVE = { runner: 'r', attempt: 1, makesRoomFor: null, preempted: { times: 0, most: 3 } };
const NO_SANDBOX = { kind: 'constraint', constraint: 'isolation.sandbox == yes', runners: 1 } as const;
const REACHED = {
  kind: 'limit',
  of: 'queue',
  name: 'q',
  limit: 'running',
  wanted: 1,
  used: 2,
  most: 2,
  runners: 1,
} as const;
const MEMORY = { kind: 'room', resource: 'memoryBytes', wanted: 2 ** 32, most: 2 ** 32 - 4096, runners: 1 } as const;
const PROBLEM = { kind: 'shortage', message: 'no quota', since: '2030', retryAt: '2031' } as const;

it.each<[string, ExplanationView]>([
  ['no runner offers the isolation "sandbox"', queued({ runners: 1, reasons: [REACHED, NO_SANDBOX] })],
  ['queue q has 2 of at most 2 jobs in use', queued({ ...ONE, reasons: [REACHED], obstacles: [] })],
  ['4GiB memory, and the ready runners that suit it have at most 3.9GiB free', queued({ ...ONE, obstacles: [MEMORY] })],
  ['is paused by a failure', queued({ ...ONE, obstacles: [{ kind: 'paused', runners: 1 }] })],
  ["before the job's timeout", queued({ ...ONE, obstacles: [{ kind: 'endingSoon', runners: 1 }] })],
  ['limit of concurrent attempts', queued({ ...ONE, obstacles: [{ kind: 'attempts', runners: 1 }] })],
  ['no runner accepts such jobs', queued({ runners: 1, obstacles: [{ kind: 'otherProjects', runners: 1 }] })],
  ['unfinished children', queued({ ...ONE, reasons: [{ kind: 'parents', runners: 1 }] })],
  ['a new machine of pool p', queued({ pools: [{ name: 'p', outlook: 'open' }] })],
  ['pool p is paused, and no runner', queued({ pools: [{ name: 'p', outlook: 'paused' }] })],
  [
    'maximum of machines, and the runners that suit it are busy',
    queued({ ...ONE, pools: [{ name: 'p', outlook: 'full' }] }),
  ],
  ['pool p has a problem (no quota)', queued({ pools: [{ name: 'p', outlook: 'backingOff', problem: PROBLEM }] })],
  ['no pool suits it', queued({ pools: [{ name: 'p', outlook: 'unsuitable' }] })],
  ['waiting: deadlock: it needs memory', { state: 'waiting', why: 'group', deadlock: 'it needs memory' }],
  ['assigned: it waits for its inputs: away', { ...LIVE, state: 'assigned', waitsFor: 'its inputs: away' }],
  [
    'running: it waits for room for its outputs: away',
    { ...LIVE, state: 'running', outputsWaitFor: 'room for its outputs: away' },
  ],
])('says in the first line: %s', (answer, explanation) => {
  expect(describeExplanation(explanation)[0]).toContain(answer);
});

it('shortens the ids of jobs, but not those in constraints or in the messages of engines', () => {
  const id = jobId(1);
  expect(withShortIds(`waiting for ${id}, ${id} to end`)).toBe('waiting for 00000001, 00000001 to end');
  for (const line of [`not matching "disk in (a, ${id})"`, `allocation ${id}`]) expect(withShortIds(line)).toBe(line);
});
