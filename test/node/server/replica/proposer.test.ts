import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { REPLICA_LIMITS, REPLICA_TIMES, type ReplicaTimes } from '../../../../node/server/replica/limits.ts';
import { Proposer, type ProposalPort } from '../../../../node/server/replica/proposer.ts';
import { SYSTEM_RUNTIME } from '../../../../node/server/replica/runtime.ts';
import { SYSTEM } from '../../../../src/access/auth.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { JobId, NodeId } from '../../../../src/base/ids.ts';
import { decodeEntry } from '../../../../src/state/codec.ts';
import type { Command } from '../../../../src/state/proposal.ts';

const CANCEL: Command = { kind: 'cancel', job: 'j' as JobId, mode: 'any' };
const OTHER = 'other' as NodeId;

/** A fake of consensus and the network that the test controls. */
class FakePort implements ProposalPort {
  role: 'leader' | 'follower' | 'leaderless' = 'leader';
  persisting = false;
  answer: 'taken' | 'refused' | 'broken' = 'taken';
  readonly appended: { readonly id: number; readonly entry: Uint8Array }[] = [];
  readonly forwarded: (readonly Uint8Array[])[] = [];
  #requests = 0;

  leader(): NodeId | null {
    return this.role === 'leaderless' ? null : this.role === 'leader' ? ('self' as NodeId) : OTHER;
  }
  isLeader(): boolean {
    return this.role === 'leader';
  }
  persistInFlight(): boolean {
    return this.persisting;
  }
  nextRequest(): number {
    this.#requests += 1;
    return this.#requests;
  }
  append(id: number, entry: Uint8Array): void {
    this.appended.push({ id, entry });
  }
  async forward(_to: NodeId, proposals: readonly Uint8Array[]): Promise<'taken' | 'refused'> {
    this.forwarded.push(proposals);
    if (this.answer === 'broken') throw new Fault('peerUnreachable', 'broken');
    return this.answer;
  }
  proposalsIn(entry: number): readonly { readonly origin: string; readonly sequence: number }[] {
    const appended = this.appended[entry];
    return appended === undefined ? [] : decodeEntry(appended.entry).proposals;
  }
}

const open: Proposer[] = [];
beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  for (const proposer of open.splice(0)) proposer.stop(new Fault('stopping', 'the test is over'));
  vi.useRealTimers();
});

/** By default, less time passes than any pause of the proposer takes. */
const pass = (ms = 1) => vi.advanceTimersByTimeAsync(ms);

function setUp(times: Partial<ReplicaTimes> = {}) {
  const port = new FakePort();
  const proposer = new Proposer(port, SYSTEM_RUNTIME, {
    origin: 'me',
    limits: REPLICA_LIMITS,
    times: { ...REPLICA_TIMES, ...times },
  });
  open.push(proposer);
  const propose = (): Promise<unknown> => {
    const result = proposer.propose(SYSTEM, [CANCEL]);
    result.catch(() => undefined);
    return result;
  };
  return { port, proposer, propose };
}

const result = (sequence: number, origin = 'me') => ({ origin, sequence, results: [{ ok: true as const }] });

describe('Proposer', () => {
  it('puts proposals that arrive together into one entry', async () => {
    const { port, propose } = setUp();
    for (let i = 0; i < 10; i += 1) void propose();
    await pass();
    expect(port.appended).toHaveLength(1);
    expect(port.proposalsIn(0).map((proposal) => proposal.sequence)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  });

  it('appends forwarded proposals at once, unless a sync is in progress', () => {
    const { port, proposer } = setUp();
    proposer.takeForwarded([Uint8Array.of(0x90)]);
    expect(port.appended).toHaveLength(1);
    port.persisting = true;
    proposer.takeForwarded([Uint8Array.of(0x90)]);
    expect(port.appended).toHaveLength(1);
  });

  it('collects proposals during a sync and sends them after it', async () => {
    const { port, proposer, propose } = setUp();
    port.persisting = true;
    void propose();
    void propose();
    await pass(20);
    expect(port.appended).toHaveLength(0);
    port.persisting = false;
    proposer.persisted();
    await pass();
    expect(port.appended).toHaveLength(1);
    expect(port.proposalsIn(0)).toHaveLength(2);
  });

  it('resolves a proposal only with the applied results of its own origin', async () => {
    const { port, proposer, propose } = setUp();
    const answer = propose();
    await pass();
    expect(port.appended).toHaveLength(1);
    proposer.results(result(1, 'somebody else'));
    proposer.results(result(1));
    await expect(answer).resolves.toEqual([{ ok: true }]);
  });

  it('forwards to the leader when it does not lead', async () => {
    const { port, propose } = setUp();
    port.role = 'follower';
    void propose();
    await pass();
    expect(port.forwarded).toHaveLength(1);
    expect(port.appended).toHaveLength(0);
  });

  it.each(['refused', 'broken'] as const)('forwards again when a forwarded request was %s', async (answer) => {
    const { port, propose } = setUp();
    port.role = 'follower';
    port.answer = answer;
    void propose();
    await pass(2.5 * REPLICA_TIMES.retryPauseMs);
    expect(port.forwarded).toHaveLength(3);
  });

  it('repeats proposals without a result when the leader changes', async () => {
    const { port, proposer, propose } = setUp();
    port.role = 'follower';
    void propose();
    await pass();
    expect(port.forwarded).toHaveLength(1);
    port.role = 'leader';
    proposer.leaderChanged();
    await pass();
    expect(port.appended).toHaveLength(1);
    expect(port.proposalsIn(0)).toMatchObject([{ origin: 'me', sequence: 1 }]);
  });

  it('repeats proposals that the core refused', async () => {
    const { port, proposer, propose } = setUp();
    void propose();
    await pass();
    expect(port.appended).toHaveLength(1);
    proposer.refused({ id: port.appended[0]?.id ?? 0, reason: 'uncommittedLimit', leader: null });
    await pass(REPLICA_TIMES.retryPauseMs + 1);
    expect(port.appended).toHaveLength(2);
  });

  it('repeats a proposal without a result in time, because the message may be lost', async () => {
    const { port, propose } = setUp();
    void propose();
    await pass(2 * REPLICA_TIMES.reproposeMs);
    expect(port.appended).toHaveLength(2);
    expect(port.proposalsIn(1)).toMatchObject([{ origin: 'me', sequence: 1 }]);
  });

  it('adds no copies of a proposal to its own log, however long the commit takes', async () => {
    const { port, proposer, propose } = setUp();
    void propose();
    await pass();
    expect(port.appended).toHaveLength(1);
    proposer.accepted(port.appended[0]?.id ?? 0);
    await pass(2 * REPLICA_TIMES.reproposeMaxMs);
    expect(port.appended).toHaveLength(1);
    proposer.leaderChanged();
    await pass();
    expect(port.appended).toHaveLength(2);
  });

  it('accepts forwarded proposals only while it is the leader', async () => {
    const { port, proposer } = setUp();
    expect(proposer.takeForwarded([new Uint8Array([1])])).toBe('taken');
    port.role = 'follower';
    expect(proposer.takeForwarded([new Uint8Array([1])])).toBe('refused');
  });

  it('refuses proposals beyond its limit, and rejects the waiting ones when it is stopped', async () => {
    const { proposer, propose } = setUp();
    const waiting = propose();
    proposer.stop(new Fault('stopping', 'stopping'));
    await expect(waiting).rejects.toMatchObject({ code: 'stopping' });
    await expect(propose()).rejects.toMatchObject({ code: 'stopping' });
  });

  it('repeats a refused entry after a pause, not in every turn of the event loop', async () => {
    const { port, proposer, propose } = setUp();
    const append = port.append.bind(port);
    port.append = (id, entry) => {
      append(id, entry);
      proposer.refused({ id, reason: 'leadershipTransfer', leader: null });
    };
    void propose();
    await pass(2.5 * REPLICA_TIMES.retryPauseMs);
    expect(port.appended).toHaveLength(3);
  });

  it('does not wait for the response of a previous leader', async () => {
    const { port, proposer, propose } = setUp();
    port.role = 'follower';
    port.forward = (_to, proposals) => {
      port.forwarded.push(proposals);
      return new Promise(() => undefined);
    };
    void propose();
    await pass();
    expect(port.forwarded).toHaveLength(1);
    proposer.leaderChanged();
    await pass();
    expect(port.forwarded).toHaveLength(2);
  });

  it('refuses forwarded proposals once it is stopped', () => {
    const { proposer } = setUp();
    proposer.stop(new Fault('stopping', 'the node stops'));
    expect(proposer.takeForwarded([new Uint8Array(1)])).toBe('refused');
  });

  it('refuses a proposal that is too large for one entry', async () => {
    const { port, proposer } = setUp();
    const job = 'j'.repeat(17 * 1024 * 1024) as JobId;
    await expect(proposer.propose(SYSTEM, [{ ...CANCEL, job }])).rejects.toMatchObject({ code: 'tooLarge' });
    expect(port.appended).toEqual([]);
  });

  it('fail with noLeader when they could not be sent to any leader', async () => {
    const { port, propose } = setUp({ reproposeMs: 20, leaderlessMs: 30 });
    port.role = 'leaderless';
    const result = propose();
    await pass(100);
    await expect(result).rejects.toMatchObject({ code: 'noLeader' });
    port.role = 'leader';
    await pass(50);
    expect(port.appended).toEqual([]);
  });

  it('do not fail with noLeader once they were sent to a leader, because it may have accepted them', async () => {
    const { port, propose } = setUp({
      reproposeMs: 20,
      leaderlessMs: 1,
      proposalDeadlineMs: 150,
    });
    const result = propose();
    await pass();
    expect(port.appended).toHaveLength(1);
    port.role = 'leaderless';
    await pass(200);
    await expect(result).rejects.toMatchObject({ code: 'timedOut' });
  });
});

describe('a proposal for this term', () => {
  it('is not sent to the next leader, unlike others', async () => {
    const { port, proposer } = setUp();
    port.persisting = true;
    const decision = proposer.propose(SYSTEM, [CANCEL], 'thisTerm');
    proposer.propose(SYSTEM, [CANCEL]).catch(() => undefined);
    port.role = 'follower';
    proposer.roleChanged();
    proposer.leaderChanged();
    await expect(decision).rejects.toMatchObject({ code: 'notLeader' });
    await expect(proposer.propose(SYSTEM, [CANCEL], 'thisTerm')).rejects.toMatchObject({ code: 'notLeader' });
    await pass();
    expect(port.forwarded.flat()).toHaveLength(1);
  });
});
