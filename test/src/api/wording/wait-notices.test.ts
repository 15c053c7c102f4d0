import { expect, it } from 'vitest';
import type { ExplanationView } from '../../../../src/api/views/views.ts';
import { CHECK_EVERY_MS, type WaitNotice, WaitNotices } from '../../../../src/api/wording/wait-notices.ts';
import { queuedExplanation as queued } from '../../../support/command-line/fake-api.ts';

const NO_SANDBOX = { kind: 'constraint', constraint: 'isolation.sandbox == yes', runners: 1 } as const;
const BLOCKED = queued({ runners: 1, reasons: [NO_SANDBOX] });
const BUSY = queued({ runners: 1, able: 1, reasons: [{ kind: 'attempts', runners: 1 }] });
const LIVE = { runner: 'r', attempt: 1, makesRoomFor: null, preempted: { times: 0, most: 3 } };

function limited(wanted: number, used: number): ExplanationView {
  const limit = { kind: 'limit', of: 'queue', name: 'q', limit: 'cpuMilli', most: 2000, runners: 1 } as const;
  return { ...BUSY, reasons: [{ ...limit, wanted, used }] };
}

/** The notices of twenty checks, each with the number of its check. */
async function watch(explain: (id: string, check: number) => ExplanationView | null, ids = ['a'], running = 0) {
  const found: (WaitNotice & { readonly check: number })[] = [];
  let check = 1;
  const notices = new WaitNotices(async (id) => explain(id, check), { patienceMs: 6 * CHECK_EVERY_MS });
  for (; check <= 20; check += 1) {
    const some = await notices.check({ jobs: ids.map((id) => ({ id })), running }, check * CHECK_EVERY_MS);
    for (const notice of some) found.push({ ...notice, check });
  }
  return found;
}

it.each<[string, ExplanationView]>([
  ['set up the isolation "sandbox"', BLOCKED],
  ['add a machine', queued()],
  ['quorate queue resume q', { ...BUSY, reasons: [{ kind: 'paused', queue: 'q', runners: 1 }] }],
  ['raise the limit', limited(3000, 0)],
  ['undrain', { ...BUSY, reasons: [{ kind: 'draining', runners: 1 }] }],
  ['start a lost runner', queued({ runners: 2, able: 1, reasons: [{ kind: 'lost', runners: 1 }, NO_SANDBOX] })],
  ['resume pool p', queued({ pools: [{ name: 'p', outlook: 'paused' }] })],
  ['cancel one', { ...BUSY, deadlock: 'memory' }],
])('reports blocked jobs at the first check, and only once: %s', async (next, explanation) => {
  const notices = await watch(() => explanation, ['a', 'b'], 1);
  expect(notices).toMatchObject([{ kind: 'blocked', check: 1, next: expect.stringContaining(next) }]);
});

it.each<[string, ExplanationView]>([
  ['room', BUSY],
  ['its limit', limited(1000, 2000)],
  ['a new machine', queued({ pools: [{ name: 'p', outlook: 'open' }] })],
  ['its time', { state: 'waiting', why: 'notBefore', until: '2030-01-01T00:00:00.000Z' }],
  ['its image', { ...LIVE, state: 'assigned', waitsFor: 'its image' }],
])('reports a wait for %s only if it lasts and nothing else runs', async (_, explanation) => {
  expect(await watch(() => explanation)).toMatchObject([{ kind: 'delayed', check: 7 }]);
  expect(await watch(() => explanation, ['a'], 1)).toEqual([]);
  expect(await watch((_id, check) => (check < 7 ? explanation : { ...LIVE, state: 'running' }))).toEqual([]);
});

it('does not say that a job whose outputs wait has not started', async () => {
  expect(await watch(() => ({ ...LIVE, state: 'running', outputsWaitFor: 'room for its outputs: away' }))).toEqual([]);
});

it('reports a new reason, but not new amounts', async () => {
  expect(await watch((_, check) => (check < 10 ? limited(3000, check * 100) : BLOCKED))).toHaveLength(2);
});

it('names the blocked job behind dependencies, unless it is hidden', async () => {
  const waiting: ExplanationView = { state: 'waiting', why: 'dependencies', missing: ['b'] };
  const [notice] = await watch((id) => (id === 'a' ? waiting : BLOCKED));
  expect(notice?.lines[0]).toContain('job a depends on job b, which cannot start');
  expect(await watch((id) => (id === 'a' ? waiting : null))).toMatchObject([{ kind: 'delayed', job: 'a' }]);
});

it('finds one blocked job among many, with few requests for each check', async () => {
  let requests = 0;
  const explain = (id: string) => {
    requests += 1;
    return id === '49' ? BLOCKED : BUSY;
  };
  const ids = Array.from({ length: 50 }, (_, at) => String(at));
  expect(await watch(explain, ids)).toMatchObject([{ job: '0', check: 7 }, { job: '49' }]);
  expect(requests).toBe(80);
});
