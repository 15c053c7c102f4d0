import { beforeEach, describe, expect, it } from 'vitest';
import { SYSTEM } from '../../../../src/access/auth.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  assignSuccessor,
  cancel,
  createSchedule,
  ended,
  ending,
  FAILED,
  fireSchedule,
  I1,
  jobId,
  LOCAL,
  picture,
  planSchedule,
  R1,
  setQueue,
  START,
  submit,
  TestReplica,
} from '../../builders.ts';

const HOUR = 3_600_000;
const placement = { runner: R1, incarnation: I1 };

let replica: TestReplica;

/** The leader's clock was right again after it had been an hour ahead. */
function setBack(): void {
  replica.at = START;
  expect(replica.system({ kind: 'setClock', at: START })).toEqual([{ ok: true }]);
}

function restart(...numbers: readonly number[]): Command {
  return { kind: 'restartWaits', jobs: numbers.map(jobId) };
}

beforeEach(() => {
  replica = TestReplica.withRunner();
  replica.system({ kind: 'raiseLevel', level: 2 });
  replica.at = START + HOUR;
});

describe('after the time of the log was set back', () => {
  it('entries have the right time, also after a restart of the replica', () => {
    replica.local(submit(1));
    setBack();
    replica.reload();
    replica.at = START + 5;
    replica.local(submit(2));
    expect(replica.job(2).submittedAt).toBe(START + 5);
  });

  it('a job is retried after its backoff, and expires after its queueTimeout', () => {
    replica.local(
      submit(1, { placement, spec: { retry: { max: 1, backoff: { initial: '10s' } } } }),
      submit(2, { spec: { queueTimeout: '10s', resources: { cpu: 64 } } }),
    );
    replica.system(ended(1, 1, FAILED));
    setBack();
    replica.pass(10_000);
    expect(replica.job(1).state).toBe('waiting');
    expect(replica.job(2).state).toBe('queued');
    replica.system(restart(1, 2));
    replica.reload();
    replica.pass(10_000);
    expect(replica.job(1).state).toBe('queued');
    expect(replica.job(2).state).toBe('expired');
  });

  it('a job that was lost twice waits for its pause and no longer', () => {
    const lost = ending({ outcome: 'lost', exitCode: null });
    replica.local(submit(1, { placement }));
    replica.system(ended(1, 1, lost), assign(1, 2), ended(1, 2, lost));
    setBack();
    replica.system(restart(1));
    expect(replica.job(1).state).toBe('waiting');
    replica.pass(5_000);
    expect(replica.job(1).state).toBe('queued');
  });

  it('possible deadlines and `notBefore` stay as they are', () => {
    const notBefore = new Date(START + 2 * HOUR).toISOString();
    setBack();
    replica.local(
      submit(1, { spec: { notBefore } }),
      submit(2, { spec: { queueTimeout: '10s', resources: { cpu: 64 } } }),
      submit(3, { placement, spec: { retry: { max: 1, backoff: { initial: '10s' } } } }),
    );
    replica.system(ended(3, 1, FAILED));
    const before = [1, 2, 3].map((n) => replica.job(n));
    replica.system(restart(1, 2, 3, 4));
    expect([1, 2, 3].map((n) => replica.job(n))).toEqual(before);
  });

  it('the rest of the entry has the right time too, and so do the jobs that it loses', () => {
    replica.local(submit(1, { placement }));
    replica.at = START;
    replica.apply([
      { principal: SYSTEM, origin: 'a', sequence: 1, commands: [{ kind: 'setClock', at: START }] },
      { principal: LOCAL, origin: 'b', sequence: 1, commands: [createSchedule('s'), submit(2)] },
      { principal: SYSTEM, origin: 'c', sequence: 1, commands: [{ kind: 'loseRunner', runner: R1, incarnation: I1 }] },
    ]);
    expect(replica.schedule('s').timing).toEqual({ state: 'unplanned', after: START });
    expect(replica.job(2).submittedAt).toBe(START);
    expect(replica.job(1)).toMatchObject({ state: 'queued', queuedAt: START });
    expect(replica.state.cluster?.lostPace).toBeLessThanOrEqual(START);
  });

  it('a replica that was restarted before has the same state', () => {
    const other = TestReplica.withRunner();
    other.system({ kind: 'raiseLevel', level: 2 });
    for (const each of [replica, other]) {
      each.at = START + HOUR;
      each.local(createSchedule('b'), createSchedule('a'));
      each.system(...['b', 'a'].map((name) => planSchedule(each.schedule(name), START + HOUR + 60_000)));
    }
    other.reload();
    for (const each of [replica, other]) each.system({ kind: 'setClock', at: START });
    expect(other.last).toEqual(replica.last);
    expect(picture(other.state)).toEqual(picture(replica.state));
  });

  it('a schedule fires again only for times before the last ten that it has fired for', () => {
    const minute = 60_000;
    let jobs = 0;
    /** @returns the times for which it submitted a job */
    const fireEveryMinute = (from: number, count: number): number[] => {
      replica.system(planSchedule(replica.schedule('s'), from));
      const times = Array.from({ length: count }, (_, n) => from + n * minute);
      return times.filter((due) => {
        const { fired } = replica.schedule('s').counts;
        replica.at = due;
        replica.system(fireSchedule(replica.schedule('s'), (jobs += 1), { next: due + minute }));
        return replica.schedule('s').counts.fired > fired;
      });
    };
    replica.local(createSchedule('s', { overlap: 'allowAll' }));
    const early = fireEveryMinute(START + HOUR + minute, 12);
    setBack();
    replica.reload();
    const again = fireEveryMinute(START + minute, 80).filter((due) => early.includes(due));
    expect(again).toEqual(early.slice(0, 2));
    expect(replica.schedule('s').counts.fired).toBe(12 + 80 - 10);
  });

  it('schedules continue from there, also new ones and those whose last time seemed to be over', () => {
    replica.local(createSchedule('planned'), createSchedule('new'), createSchedule('over'));
    replica.local(createSchedule('paused', { mode: 'paused' }));
    replica.system(planSchedule(replica.schedule('planned'), START + HOUR + 60_000));
    replica.system(planSchedule(replica.schedule('over'), null));
    setBack();
    for (const name of ['planned', 'new', 'over']) {
      expect(replica.schedule(name).timing).toEqual({ state: 'unplanned', after: START });
    }
    expect(replica.schedule('paused').timing).toEqual({ state: 'paused' });
  });

  it('a job without a queueTimeout has waited since then, so that room is kept for it in time', () => {
    replica.local(submit(1, { spec: { resources: { cpu: 64 } } }));
    setBack();
    replica.system(restart(1));
    expect(replica.job(1)).toMatchObject({ state: 'queued', queuedAt: START });
  });

  it('a job that its runner hands back expires after its queueTimeout', () => {
    replica.local(submit(1, { placement }), submit(3, { spec: { queueTimeout: '10s' } }));
    replica.system(assignSuccessor(3, 1));
    setBack();
    replica.system(restart(3), { kind: 'handBack', job: jobId(3), index: replica.job(3).index });
    expect(replica.job(3)).toMatchObject({ state: 'queued', queuedAt: START });
    replica.pass(10_000);
    expect(replica.job(3).state).toBe('expired');
  });

  it('the resources of an attempt that has still not stopped are no longer expected to become free', () => {
    const half = { resources: { cpu: 2 } };
    replica.local(
      setQueue('batch', { preemption: 'requeue' }),
      submit(1, { placement, spec: half }),
      submit(2, { placement, spec: { ...half, queue: 'batch' } }),
      submit(3, { spec: { ...half, priority: 90 } }),
      cancel(1),
    );
    setBack();
    const victims = [{ job: jobId(2), attempt: 1 }];
    expect(replica.system({ kind: 'preempt', job: jobId(3), attempt: 1, placement, victims })).toEqual([{ ok: true }]);
  });
});

it('the time of the log is never set forward, and not at all at level 1', () => {
  replica.system({ kind: 'setClock', at: START + 2 * HOUR });
  expect(replica.state.cluster?.clock).toBe(START + HOUR);
  const old = TestReplica.founded();
  expect(old.system({ kind: 'setClock', at: 1 }, restart(1))).toMatchObject([
    { code: 'needsUpgrade' },
    { code: 'needsUpgrade' },
  ]);
});
