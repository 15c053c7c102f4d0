import { describe, expect, it } from 'vitest';
import type { Incarnation, NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { KEEPS_RESOURCE_GROUP_LABEL } from '../../../../src/jobs/kept-resource-group.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LOST_PER_COMMAND, LOST_AT_ONCE, LOST_PER_SECOND } from '../../../../src/state/jobs/lost-attempts.ts';
import {
  amounts,
  assign,
  cancel,
  createGroup,
  ended,
  FAILED,
  groupId,
  I1,
  I2,
  jobId,
  picture,
  R1,
  R2,
  register,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const start = (n: number) => `start-${n}` as Incarnation;
const lose = (runner: NodeId, incarnation: Incarnation): Command => ({ kind: 'loseRunner', runner, incarnation });
const PATIENT = { retry: { lostMax: 100 } };

describe('a job whose runners are lost repeatedly', () => {
  it('ends as lost before it has taken down one machine after the other, whatever its lostMax', () => {
    const replica = TestReplica.founded();
    replica.local(submit(1, { spec: PATIENT }));
    const runners = Array.from({ length: LIMITS.runnersLost }, (_, n) => `runner-${n}` as NodeId);
    for (const [n, runner] of runners.entries()) {
      expect(replica.job(1).state).toBe('queued');
      replica.system(register(runner, I1), assign(1, n + 1, runner), started(1, n + 1), lose(runner, I1));
      replica.reload();
    }
    expect(replica.job(1)).toMatchObject({ state: 'lost', reason: expect.stringContaining('(runnersLost)') as string });
    expect(replica.job(1).past).toHaveLength(LIMITS.runnersLost);
  });

  it('is not lost where it had ended before, and its runner has yet to report how', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1), submit(2));
    replica.system(assign(1, 1), assign(2, 1), started(1, 1), started(2, 1));
    const restarted = { ...register(R1, I2), ended: [jobId(1), jobId(99)] } as Command;
    replica.system(restarted);
    replica.reload();
    expect(replica.job(1).state).toBe('running');
    expect(replica.job(2).past[0]?.outcome).toBe('lost');
    replica.system(register(R1, I2));
    expect(replica.job(1).state).toBe('running');
    replica.system(ended(1, 1));
    expect(replica.job(1).state).toBe('succeeded');
  });

  it('is lost with the next start of its runner, which does not know of its end', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1));
    replica.system(assign(1, 1), { ...register(R1, I2), ended: [jobId(1)] } as Command, register(R1, start(3)));
    expect(replica.job(1).past[0]?.outcome).toBe('lost');
  });

  it('is reported in the same way for a restarted runner as for one whose lease is over', () => {
    const replica = TestReplica.founded();
    replica.local(submit(1, { spec: PATIENT }));
    for (let n = 1; n <= LIMITS.runnersLost; n += 1) {
      replica.system(register(R1, start(n)), assign(1, n, R1, start(n)));
    }
    expect(replica.job(1).state).toBe('assigned');
    replica.system(register(R1, start(LIMITS.runnersLost + 1)));
    expect(replica.job(1).state).toBe('lost');
  });

  it('continues if the runners return as the same processes, because they were only disconnected', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { spec: PATIENT }));
    for (let n = 1; n <= 20; n += 1) {
      replica.system(assign(1, n), lose(R1, I1), register(R1, I1));
      expect(replica.job(1).state).toBe('queued');
    }
    // That the process has ended since does not make a loss of it that it was not.
    replica.system(register(R1, I2), assign(1, 21, R1, I2), lose(R1, I2));
    replica.reload();
    expect(replica.job(1).state).toBe('queued');
    expect(replica.state.runners.get(R1)?.returned).toEqual([I1]);
  });

  it('is not blamed if its machines are removed manually or only its attempts are lost', () => {
    const replica = TestReplica.founded();
    replica.local(submit(1, { spec: PATIENT }));
    for (let n = 1; n <= 10; n += 1) {
      const runner = `runner-${n}` as NodeId;
      replica.system(register(runner, I1), assign(1, 2 * n - 1, runner));
      replica.system(ended(1, 2 * n - 1, { ...LOST_ALONE }), assign(1, 2 * n, runner));
      replica.system({ kind: 'forgetNode', node: runner });
    }
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: { length: 20 } });
  });

  it('ends as cancelled if it was cancelled', () => {
    const replica = TestReplica.founded();
    replica.local(submit(1, { spec: PATIENT }));
    for (let n = 1; n <= LIMITS.runnersLost; n += 1) {
      replica.system(register(R1, start(n)), assign(1, n, R1, start(n)));
    }
    replica.local(cancel(1));
    replica.system(lose(R1, start(LIMITS.runnersLost)));
    expect(replica.job(1).state).toBe('cancelled');
  });
});

describe('a mass loss', () => {
  const MANY = LOST_PER_COMMAND + LOST_AT_ONCE + 700;

  /** A runner that holds so many attempts, and another one beside it. */
  function crowded(many: number): TestReplica {
    const replica = TestReplica.founded();
    const total = amounts({ cpuMilli: 1000 * many });
    replica.system(register(R1, I1, total), register(R2, I2, total));
    const numbers = Array.from({ length: many }, (_, n) => n + 1);
    replica.local(...numbers.map((n) => submit(n, { placement: { runner: R1, incarnation: I1 } })));
    return replica;
  }

  it('is applied in several entries, each with a bounded number of attempts', () => {
    const replica = crowded(MANY);
    const counts = () => replica.state.counts;
    replica.system(lose(R1, I1));
    // The command itself, and the follow-ups of its entry.
    expect(counts().assigned).toBe(MANY - 2 * LOST_PER_COMMAND);
    expect(replica.state.followUps.size).toBe(1);
    const twin = TestReplica.founded();
    for (const [key, record] of replica.disk) twin.disk.set(key, record);
    twin.at = replica.at;
    twin.index = replica.index;
    twin.reload();
    for (const each of [replica, twin]) each.system({ kind: 'clock' });
    expect(counts().assigned).toBe(0);
    expect(replica.state.followUps.size).toBe(0);
    expect({ ...picture(twin.state), proposers: [] }).toEqual({ ...picture(replica.state), proposers: [] });
  });

  it('spares what was not lost yet when the same process is back, and what was assigned to it since', () => {
    const replica = crowded(2 * LOST_PER_COMMAND + 10);
    replica.system(lose(R1, I1), register(R1, I1));
    expect(replica.state.counts.assigned).toBe(LOST_PER_COMMAND + 10);
    expect(replica.state.followUps.size).toBe(0);
  });

  it('requeues a limited number of jobs at once, and the others at a bounded rate', () => {
    const replica = crowded(MANY);
    replica.system(lose(R1, I1));
    replica.system({ kind: 'clock' });
    expect(replica.state.counts).toMatchObject({ queued: LOST_AT_ONCE, waiting: MANY - LOST_AT_ONCE, assigned: 0 });
    let queued: number = LOST_AT_ONCE;
    for (let second = 1; queued < MANY; second += 1) {
      replica.pass(1000);
      queued = Math.min(MANY, LOST_AT_ONCE + second * LOST_PER_SECOND);
      expect(replica.state.counts.queued).toBe(queued);
    }
    // By now the pace is free again.
    replica.system(assign(1, 2, R2, I2), lose(R2, I2));
    expect(replica.job(1).state).toBe('queued');
  });

  it.each<Command>([lose(R1, I1), { kind: 'forgetNode', node: R1 }])(
    'keeps its rate with a new leader: $kind',
    (loss) => {
      const replica = crowded(LOST_AT_ONCE + 10);
      replica.system({ kind: 'raiseLevel', level: 2 }, loss);
      const jobs = [...replica.state.jobs.values()].filter(({ state }) => state === 'waiting').map(({ id }) => id);
      replica.system({ kind: 'restartWaits', jobs }, { kind: 'clock' });
      expect(jobs.length).toBe(10);
      expect(replica.state.counts.waiting).toBe(10);
    },
  );
});

describe('a job whose member is removed', () => {
  function stateAfter(level: number, ...commands: Command[]) {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level }, { ...register(R1, I1), lostAfterMs: 45_000 } as Command);
    replica.local(submit(1));
    replica.system(assign(1, 1, R1), started(1, 1), ...commands);
    return [0, 44_000, 1000].map((ms) => {
      replica.pass(ms);
      return replica.job(1).state;
    });
  }
  const forget: Command = { kind: 'forgetNode', node: R1 };

  it('is queued again only when the lease of its attempt has certainly ended', () => {
    expect(stateAfter(4, forget)).toEqual(['waiting', 'waiting', 'queued']);
  });

  function removedWith(spec: object, level = 4): TestReplica {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level }, { ...register(R1, I1), lostAfterMs: 45_000 } as Command);
    replica.local(createGroup(1, { maxRunning: 1 }), submit(1, { spec }), submit(2, { spec }));
    replica.system(assign(1, 1, R1), started(1, 1), forget);
    return replica;
  }

  it.each([{ resourceGroup: 'db' }, { resourceGroup: 'db', retry: 'never' }, { group: groupId(1) }])(
    'keeps other jobs out until then, even if it is final: %j',
    (spec) => {
      const replica = removedWith(spec);
      replica.reload();
      replica.pass(44_000);
      expect(replica.state.counts.queued).toBe(0);
      replica.pass(1000);
      expect(replica.state.counts.queued).toBe(1);
      expect(replica.state.leasedPermits.size).toBe(0);
      expect(removedWith(spec, 3).state.counts.queued).toBe(1);
    },
  );

  it('keeps them out no longer than that if the time of the log is set back', () => {
    const replica = removedWith({ resourceGroup: 'db' });
    const at = replica.at - 3_600_000;
    replica.system({ kind: 'setClock', at });
    expect([...replica.state.leasedPermits.values()]).toMatchObject([{ until: at + 45_000 }]);
  });

  it('is queued at once after the loss of that member, after a recovery, and below level 4', () => {
    const fork: Command = { kind: 'forkCluster', clusterId: 'new', keep: R2 };
    for (const [first] of [stateAfter(4, lose(R1, I1), forget), stateAfter(4, fork), stateAfter(3, forget)])
      expect(first).toBe('queued');
  });
});

describe('a job that keeps its resource group', () => {
  const WAITER = { resourceGroup: 'db', priority: 100 };
  const KEEPER = { resourceGroup: 'db', retry: { max: 1 }, labels: { [KEEPS_RESOURCE_GROUP_LABEL]: 'true' } };
  const ENDS: readonly Command[] = [lose(R1, I1), { kind: 'forgetNode', node: R1 }, ended(1, 1, FAILED)];

  function after(end: Command, level: number): TestReplica {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level }, { ...register(R1, I1), lostAfterMs: 45_000 } as Command);
    replica.local(submit(1, { spec: KEEPER }), submit(2, { spec: WAITER }));
    replica.system(assign(1, 1, R1), started(1, 1), end);
    replica.reload();
    replica.pass(60_000);
    return replica;
  }

  it.each(ENDS)('lets no other job in until it is final: $kind', (end) => {
    const replica = after(end, 6);
    expect(replica.job(1).state).toBe('queued');
    expect(replica.job(2).state).toBe('waiting');
    replica.local(cancel(1));
    expect(replica.job(2).state).toBe('queued');
  });

  it.each(ENDS)('returns it below level 6, as the earlier versions do: $kind', (end) => {
    const replica = after(end, 5);
    expect(replica.job(1).state).toBe('waiting');
    expect(replica.job(2).state).toBe('queued');
  });

  function afterCancellingItsGroup(level: number, ...steps: readonly Command[]): TestReplica {
    const replica = TestReplica.founded();
    const group = groupId(1);
    replica.system({ kind: 'raiseLevel', level }, register(R1, I1));
    replica.local(createGroup(1), submit(1, { spec: { ...KEEPER, group } }), submit(2, { spec: WAITER }));
    replica.local(submit(3, { spec: { group } }), submit(4, { spec: { group } }));
    replica.system(assign(1, 1, R1), started(1, 1), ...steps);
    replica.local({ kind: 'cancelGroup', id: group });
    replica.reload();
    return replica;
  }

  it('is cancelled with its group only after the other jobs have stopped', () => {
    const replica = afterCancellingItsGroup(6, assign(3, 1, R1), started(3, 1));
    expect(replica.job(4).state).toBe('cancelled');
    expect(replica.job(1)).not.toHaveProperty('cancel.by');
    replica.system(ended(3, 1, FAILED));
    expect(replica.job(1)).toHaveProperty('cancel.by');
    expect(replica.job(2).state).toBe('waiting');
    replica.system(ended(1, 1, FAILED));
    expect(replica.job(2).state).toBe('queued');
  });

  it('is cancelled at once if no other job of its group runs, and below level 6', () => {
    expect(afterCancellingItsGroup(6).job(1)).toHaveProperty('cancel.by');
    expect(afterCancellingItsGroup(5, assign(3, 1, R1), started(3, 1)).job(1)).toHaveProperty('cancel.by');
  });
});

const LOST_ALONE = { outcome: 'lost', exitCode: null, signal: null, reason: 'no disk space', usage: null } as const;

describe('the loss of a registration', () => {
  it('is refused when the runner has registered again, which began a new lease', () => {
    const replica = TestReplica.founded();
    const runner = 'runner' as NodeId;
    replica.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level: 3 }, register(runner, I1));
    const loss = { kind: 'loseRunner', runner, incarnation: I1, registeredAt: replica.at } as const;
    replica.pass(1);
    expect(replica.system(register(runner, I1), loss)).toMatchObject([{ ok: true }, { ok: false }]);
    replica.system({ ...loss, registeredAt: replica.at });
    expect(replica.state.runners.get(runner)?.state).toBe('lost');
  });
});
