import { beforeEach, describe, expect, it } from 'vitest';
import {
  amounts,
  assign,
  assignSuccessor,
  cancel,
  createGroup,
  ended,
  FAILED,
  groupId,
  I1,
  I2,
  jobId,
  R1,
  R2,
  register,
  setQueue,
  START,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const OK = { ok: true };
const refused = (code: string) => expect.objectContaining({ ok: false, code });
const HALF = { resources: { cpu: 2 } };
const handBack = (n: number, index: number) => ({ kind: 'handBack', job: jobId(n), index }) as const;
const freeOf = (replica: TestReplica) => replica.state.allocations.get(R1)?.free.cpuMilli;

/** A runner of four processors that is full with jobs 1 and 2; jobs 3 to 6 are queued. */
let replica: TestReplica;
beforeEach(() => {
  replica = TestReplica.withRunner();
  for (let n = 1; n <= 6; n += 1) replica.local(submit(n, { spec: HALF }));
  replica.system(assign(1, 1), assign(2, 1));
});

describe('the assignment of a successor', () => {
  it('uses no resources until it takes over those of its predecessor in the entry in which that ends', () => {
    expect(replica.system(assignSuccessor(3, 1))).toEqual([OK]);
    expect(replica.job(3)).toMatchObject({
      state: 'assigned',
      current: { runner: R1, takesOverFrom: { job: jobId(1) } },
    });
    expect(freeOf(replica)).toBe(0);
    expect(replica.system(ended(1, 1), assign(4, 1))).toEqual([OK, refused('conflict')]);
    expect(replica.job(3)).toMatchObject({ state: 'assigned', current: { runner: R1, incarnation: I1 } });
    expect(replica.job(3)).not.toHaveProperty('current.takesOverFrom');
    expect(freeOf(replica)).toBe(0);
  });

  it('frees the resources of its predecessor that it does not need', () => {
    replica.local(submit(7, { spec: { resources: { cpu: 0.5 } } }));
    replica.system(assignSuccessor(7, 1), ended(1, 1));
    expect(freeOf(replica)).toBe(1500);
  });

  it.each([
    ['lost with its runner process', register(R1, I2), 'queued'],
    ['failed and is tried again', ended(1, 1, FAILED), 'failed'],
  ])('moves on when the other is %s', (_, command, state) => {
    replica.system(assignSuccessor(3, 1), command);
    expect(replica.job(1).state).toBe(state);
    expect(replica.state.successors.size).toBe(0);
  });

  it('moves up in a chain, whichever attempt ends first', () => {
    expect(replica.system(assignSuccessor(3, 1), assignSuccessor(4, 3), assignSuccessor(5, 4))).toEqual([OK, OK, OK]);
    replica.system(ended(3, 1));
    expect(replica.job(4)).toHaveProperty('current.takesOverFrom.job', jobId(1));
    expect(freeOf(replica)).toBe(0);
    replica.system(ended(1, 1));
    expect(replica.job(4)).not.toHaveProperty('current.takesOverFrom');
    replica.system(ended(4, 1), ended(5, 1), ended(2, 1));
    expect(freeOf(replica)).toBe(4000);
  });

  it('remains a successor if its start is reported before the end of its predecessor', () => {
    replica.system(assignSuccessor(3, 1), started(3, 1));
    expect(replica.job(3)).toMatchObject({ state: 'running', current: { takesOverFrom: { job: jobId(1) } } });
    replica.system(ended(1, 1));
    expect(replica.job(3).state).toBe('running');
    expect(freeOf(replica)).toBe(0);
  });

  it('is refused for a predecessor that is being cancelled, because its resources may be for another job', () => {
    replica.local(cancel(1));
    expect(replica.system(assignSuccessor(3, 1))).toEqual([refused('conflict')]);
  });

  it('counts as one attempt, and as none while it may be handed back', () => {
    const attempts = () => replica.state.cluster?.totals?.started;
    const before = attempts() ?? 0;
    replica.system(assignSuccessor(3, 1));
    replica.system(handBack(3, replica.job(3).index));
    replica.system(assignSuccessor(3, 1), assignSuccessor(4, 3));
    expect(attempts()).toBe(before);
    replica.system(ended(4, 1));
    expect(attempts()).toBe(before + 1);
    replica.system(ended(1, 1));
    replica.system(ended(3, 1));
    expect(attempts()).toBe(before + 2);
  });

  it.each([
    ['one without an attempt there', assignSuccessor(3, 4)],
    ['one at another runner', assignSuccessor(3, 1, 1, R2)],
    ['one that has a successor', assignSuccessor(4, 1)],
    ['one with fewer resources', assignSuccessor(7, 1)],
  ])('is refused after %s', (_, command) => {
    replica.system(register(R2, I1));
    replica.local(submit(7, { spec: { resources: { cpu: 3 } } }));
    if (command.kind === 'assign' && command.job === jobId(4)) replica.system(assignSuccessor(3, 1));
    expect(replica.system(command)).toEqual([refused('conflict')]);
  });

  it('is refused by a runner that is draining, that does not meet the constraints, or that came back smaller', () => {
    replica.local(submit(7, { spec: { constraints: ['os == plan9'] } }));
    expect(replica.system(assignSuccessor(7, 1))).toEqual([refused('conflict')]);
    replica.system(register(R1, I1, amounts({ cpuMilli: 1000 })));
    expect(replica.system(assignSuccessor(3, 1))).toEqual([refused('conflict')]);
    replica.local({ kind: 'drainRunner', runner: R1, mode: 'drain' });
    expect(replica.system(assignSuccessor(3, 1))).toEqual([refused('wrongState')]);
  });

  it('counts for the limits of its queue', () => {
    replica.local(setQueue('default', { limits: { running: 3, cpuMilli: null, memoryBytes: null } }));
    expect(replica.system(assignSuccessor(3, 1), assignSuccessor(4, 2))).toEqual([OK, refused('conflict')]);
  });

  it('is lost with the runner, like any other: it may have begun', () => {
    replica.local(submit(7, { spec: { ...HALF, retry: 'never' } }));
    replica.system(assignSuccessor(7, 1), { kind: 'loseRunner', runner: R1, incarnation: I1 });
    expect(replica.job(7).state).toBe('lost');
  });

  it('is stopped like any other', () => {
    replica.system(assignSuccessor(3, 1));
    replica.local(cancel(3));
    expect(replica.job(3)).toMatchObject({ state: 'assigned', cancel: { by: 'local' } });
    replica.system(ended(3, 1));
    expect(replica.job(3).state).toBe('cancelled');
  });
});

describe('handBack', () => {
  it('returns the job to its place in the queue', () => {
    replica.at += 5_000;
    replica.system(assignSuccessor(3, 1), assignSuccessor(4, 3));
    replica.at += 5_000;
    expect(replica.system(handBack(3, replica.index))).toEqual([OK]);
    expect(replica.job(3)).toMatchObject({ state: 'queued', queuedAt: START, past: [] });
    expect([...replica.state.queue.all()].map(({ sequence }) => sequence).toSorted((a, b) => a - b)).toEqual([3, 5, 6]);
    expect(replica.job(4)).toHaveProperty('current.takesOverFrom.job', jobId(1));
    expect(replica.system(assign(3, 1))).toEqual([refused('conflict')]);
  });

  it('is refused for a job that has changed since: it may run by now', () => {
    replica.system(assignSuccessor(3, 1));
    const seen = replica.index;
    replica.system(handBack(3, seen), assignSuccessor(3, 1));
    expect(replica.system(handBack(3, seen))).toEqual([refused('conflict')]);
    replica.system(ended(1, 1));
    expect(replica.system(handBack(3, replica.job(3).index))).toEqual([refused('wrongState')]);
  });

  it('is refused for one that has started or is not a successor', () => {
    replica.system(assignSuccessor(3, 1), started(3, 1));
    expect(replica.system(handBack(3, replica.job(3).index))).toEqual([refused('wrongState')]);
    expect(replica.system(handBack(2, replica.job(2).index))).toEqual([refused('wrongState')]);
    expect(replica.system(handBack(5, replica.job(5).index))).toEqual([refused('wrongState')]);
  });

  it('ends a job that is being cancelled', () => {
    replica.system(assignSuccessor(3, 1));
    replica.local(cancel(3));
    replica.system(handBack(3, replica.job(3).index));
    expect(replica.job(3)).toMatchObject({ state: 'cancelled', past: [] });
  });

  it('gives its turn in a group to another, and waits for the next', () => {
    replica.local(createGroup(1, { maxRunning: 1 }));
    const spec = { ...HALF, group: groupId(1) };
    replica.local(submit(7, { spec }), submit(8, { spec }));
    replica.system(assignSuccessor(7, 1));
    expect(replica.job(8)).toMatchObject({ state: 'waiting', why: 'group' });
    replica.system(handBack(7, replica.job(7).index));
    expect([replica.job(7).state, replica.job(8).state].toSorted()).toEqual(['queued', 'waiting']);
  });
});
