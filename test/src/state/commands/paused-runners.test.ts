import { describe, expect, it } from 'vitest';
import { toRunnerView } from '../../../../src/api/views/runner-view.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { explainJobState } from '../../../../src/scheduling/explain.ts';
import { schedule } from '../../../../src/scheduling/place.ts';
import {
  amounts,
  assign,
  ended,
  ending,
  I1,
  jobId,
  R1,
  R2,
  register,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const REASON = 'this machine could not start it: EAGAIN';
const UNABLE = ending({ outcome: 'lost', exitCode: null, reason: REASON, causedBy: 'machine' });
const ROOM = amounts({ cpuMilli: 4000 });

/** The machine could not start the attempt. */
function refused(n: number, attempt: number): Command {
  return { ...ended(n, attempt, UNABLE), startedAt: null } as Command;
}

function atLevel(level: 1 | 2): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level });
  return replica;
}

function chosenFor(replica: TestReplica) {
  return schedule(replica.state, { limit: 9, random: () => 0 }).map(
    (command) => 'placement' in command && command.placement?.runner,
  );
}

describe('a runner whose machine cannot start a job', () => {
  it('gets no further jobs until it is registered again, and its job goes to another runner', () => {
    const replica = atLevel(2);
    replica.system(register(R1, I1, ROOM));
    replica.local(submit(1), submit(2));
    const [, refusal] = replica.system(assign(1, 1), refused(1, 1), assign(2, 1)).slice(1);
    expect(refusal).toMatchObject({ ok: false, code: 'wrongState' });
    replica.reload();
    const runner = replica.state.runners.get(R1) ?? expect.fail('the runner is gone');
    expect(toRunnerView(replica.state, runner, null).paused?.reason).toBe(REASON);
    expect(replica.job(1).state).toBe('queued');
    expect(chosenFor(replica)).toEqual([]);
    replica.system(register(R2, I1, ROOM));
    expect(chosenFor(replica)).toEqual([R2, R2]);
    replica.system({ kind: 'loseRunner', runner: R2, incarnation: I1 }, register(R1, I1, ROOM));
    expect(chosenFor(replica)).toEqual([R1, R1]);
  });

  it.each([
    ['machine', true],
    ['preparation', false],
  ] as const)('does not use up the attempts of a job, which waits for up to an hour: %s', (causedBy, isPaused) => {
    const replica = atLevel(2);
    const end = { ...UNABLE, causedBy };
    replica.local(submit(1, { spec: { retry: 'never' } }));
    const tryOnce = (attempt: number) => {
      // The start may have been reported before it failed.
      replica.system(register(R1, I1, ROOM), assign(1, attempt), started(1, attempt));
      replica.system({ ...ended(1, attempt, end), startedAt: null } as Command);
    };
    tryOnce(1);
    expect(replica.job(1).state).toBe('queued');
    expect(replica.state.runners.get(R1)?.paused !== undefined).toEqual(isPaused);
    for (let attempt = 2; replica.job(1).state === 'queued'; attempt += 1) {
      tryOnce(attempt);
      const job = replica.job(1);
      if (job.state !== 'waiting') break;
      expect(explainJobState(replica.state, job.id)).toMatchObject({ why: 'backoff', reason: REASON });
      replica.pass(5 * 60_000);
    }
    expect(replica.job(1)).toMatchObject({ state: 'lost', reason: REASON });
    expect(replica.job(1).past.length).toBeGreaterThan(LIMITS.startPausesMs / (5 * 60_000));
  });

  it('uses up the attempts of a job that ran there, and whose outputs could not be stored', () => {
    const replica = atLevel(2);
    replica.local(submit(1, { spec: { retry: { lostMax: 1 } } }), submit(2, { spec: { retry: 'never' } }));
    const states: string[] = [];
    const endHere = (n: number, attempt: number): void => {
      replica.system(register(R1, I1, ROOM), assign(n, attempt), ended(n, attempt, UNABLE));
      expect(replica.state.runners.get(R1)?.paused?.reason).toBe(REASON);
      states.push(replica.job(n).state);
    };
    endHere(1, 1);
    endHere(1, 2);
    endHere(2, 1);
    expect(states).toEqual(['queued', 'lost', 'lost']);
  });

  it('is not paused when the end of an earlier attempt is reported again', () => {
    const replica = atLevel(2);
    replica.local(submit(1));
    replica.system(register(R1, I1, ROOM), assign(1, 1), refused(1, 1));
    replica.system(register(R1, I1, ROOM), assign(1, 2), refused(1, 1));
    expect(replica.state.runners.get(R1)?.paused).toBeUndefined();
    expect(replica.job(1)).toMatchObject({ id: jobId(1), state: 'assigned' });
  });

  it('continues to get jobs at level 1', () => {
    const replica = atLevel(1);
    replica.local(submit(1, { spec: { retry: { lostMax: 0 } } }));
    replica.system(register(R1, I1, ROOM), assign(1, 1), refused(1, 1));
    expect(replica.state.runners.get(R1)?.paused).toBeUndefined();
    expect(replica.job(1).state).toBe('lost');
    expect(replica.job(1).past[0]).not.toHaveProperty('causedBy');
  });
});
