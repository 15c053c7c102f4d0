import { describe, expect, it } from 'vitest';
import type { Command, Proposal } from '../../../../src/state/proposal.ts';
import { assign, cancel, ended, jobId, LOCAL, submit, TestReplica } from '../../builders.ts';

function share(n: number, shareKey = 'work'): Command {
  return { ...submit(n), shareKey } as Command;
}

function removeWaiter(n: number): Command {
  return { kind: 'removeWaiter', job: jobId(n) };
}

const joined = (n: number) => ({ ok: true, job: jobId(n), existed: true });

describe('equal work', () => {
  it('is one job for all who submit it while it is not final', () => {
    const replica = TestReplica.withRunner();
    expect(replica.local(share(1), share(2), share(3, 'other'))).toEqual([
      { ok: true, job: jobId(1) },
      joined(1),
      { ok: true, job: jobId(3) },
    ]);
    replica.reload();
    replica.system(assign(1, 1));
    expect(replica.local(share(4))).toEqual([joined(1)]);
    replica.system(ended(1, 1));
    expect(replica.local(share(5))).toEqual([{ ok: true, job: jobId(5) }]);
  });

  it('is cancelled when its last waiter is removed', () => {
    const replica = TestReplica.withRunner();
    replica.local(share(1), share(2), { kind: 'addWaiter', job: jobId(1) });
    replica.local(removeWaiter(1), removeWaiter(1));
    expect(replica.job(1).state).toBe('queued');
    replica.local(removeWaiter(1));
    expect(replica.job(1).state).toBe('cancelled');
    expect(replica.local(removeWaiter(1))).toMatchObject([{ ok: false, code: 'alreadyFinal' }]);
  });

  it('is also cancelled without waiters while it waits for other jobs', () => {
    const replica = TestReplica.withRunner();
    const waiting = { spec: { dependsOn: [{ job: jobId(1), on: 'finished' as const }] } };
    replica.local(submit(1), { ...submit(2, waiting), shareKey: 'work' } as Command);
    replica.local(removeWaiter(2));
    expect(replica.job(2).state).toBe('cancelled');
    expect(replica.state.shared.size).toBe(0);
  });

  it('is submitted as a new job while the old one is being cancelled', () => {
    const replica = TestReplica.withRunner();
    replica.local(share(1), share(2));
    replica.system(assign(1, 1));
    replica.local(cancel(1));
    expect(replica.local(share(3))).toEqual([{ ok: true, job: jobId(3) }]);
    expect(replica.local(removeWaiter(1))).toMatchObject([{ ok: false, code: 'wrongState' }]);
    replica.system(ended(1, 1));
    expect(replica.local(share(4))).toEqual([joined(3)]);
  });

  it('has one waiter for a submission that is in the log twice, and returns the same result', () => {
    const replica = TestReplica.withRunner();
    replica.local(share(1));
    const proposal: Proposal = { principal: LOCAL, origin: 'node', sequence: 1, commands: [share(2)] };
    expect(replica.apply([proposal])).toEqual([[joined(1)]]);
    expect(replica.apply([proposal])).toEqual([[joined(1)]]);
    expect(replica.job(1)).toMatchObject({ shared: { holders: 2 } });
  });

  it('is no longer shared when it is retried after its end', () => {
    const replica = TestReplica.withRunner();
    replica.local(share(1));
    replica.local(removeWaiter(1));
    const record = replica.job(1);
    replica.local(share(2), { kind: 'retry', job: jobId(1), record } as Command);
    expect(replica.job(1).state).toBe('queued');
    expect(replica.local(share(3))).toEqual([joined(2)]);
  });
});
