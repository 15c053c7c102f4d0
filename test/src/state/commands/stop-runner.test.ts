import { expect, it } from 'vitest';
import type { Incarnation } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { assign, assignSuccessor, I1, I2, R1, register, started, submit, TestReplica } from '../../builders.ts';

const stop = (incarnation = I1): Command => ({ kind: 'stopRunner', runner: R1, incarnation });
const lose = (incarnation = I1): Command => ({ kind: 'loseRunner', runner: R1, incarnation });

function founded(level = 3): TestReplica {
  const replica = TestReplica.withRunner();
  replica.system({ kind: 'raiseLevel', level });
  return replica;
}

it('assigns nothing to a stopped runner until it registers again, not even jobs without resources', () => {
  const replica = founded();
  replica.local(submit(1, { spec: { resources: { cpu: 0 } } }));
  expect(replica.system(stop(), stop(), assign(1, 1))).toMatchObject([{ ok: true }, { ok: true }, { ok: false }]);
  expect(replica.system(register(R1, I2), stop(I1), assign(1, 1, R1, I2))).toMatchObject([
    { ok: true },
    { code: 'staleRunner' },
    { ok: true },
  ]);
});

it('keeps a runner draining', () => {
  const replica = founded();
  replica.local({ kind: 'drainRunner', runner: R1, mode: 'drain' });
  replica.system(stop(), register(R1, I2));
  expect(replica.state.runners.get(R1)?.state).toBe('draining');
});

it.each([
  ['is lost', lose()],
  ['starts again', register(R1, I2)],
])('queues the unreported jobs of a stopped runner that %s, except those that may run only once', (_, next) => {
  const replica = founded();
  replica.local(submit(1), submit(2), submit(3, { spec: { retry: 'never' } }));
  replica.system(assign(1, 1), started(1, 1), assignSuccessor(2, 1), assign(3, 1), stop(), next);
  for (const n of [1, 2]) {
    expect(replica.job(n)).toMatchObject({ state: 'queued', past: [{ lostWith: 'leavingRunner' }] });
  }
  expect(replica.job(3).state).toBe('lost');
});

it('does not blame a job for the runners that were stopped', () => {
  const replica = founded();
  replica.local(submit(1));
  for (let attempt = 1; attempt <= 2 * LIMITS.runnersLost; attempt += 1) {
    const own = `i${attempt}` as Incarnation;
    replica.system(register(R1, own), assign(1, attempt, R1, own), started(1, attempt, own), stop(own), lose(own));
    expect(replica.job(1).state).toBe('queued');
    expect(replica.job(1).past.length).toEqual(attempt);
  }
});

it('needs level 3, as does a registration with its own lease', () => {
  const withLease = { ...register(R1, I1), lostAfterMs: 5 } as Command;
  expect(founded(2).system(stop(), withLease)).toMatchObject([{ code: 'needsUpgrade' }, { code: 'needsUpgrade' }]);
});
