import { describe, expect, it, vi } from 'vitest';
import { GroupLeases } from '../../../../node/server/leader/group-leases.ts';
import { GroupService } from '../../../../node/server/service/jobs/group-service.ts';
import { jobPrincipal, type Principal } from '../../../../src/access/auth.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  createGroup,
  ended,
  FAILED,
  groupId,
  jobId,
  LOCAL,
  started,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';

const LEASE_MS = 30_000;
const SELF = 'self' as NodeId;
const GROUP = groupId(1);
const LEASED = { ...createGroup(1), leaseMs: LEASE_MS } as Command;
const inGroup = (n: number) => submit(n, { spec: { group: GROUP } });

/** A leader, and a group with a lease and one queued job. */
function setUp() {
  const cluster = TestReplica.withRunner();
  cluster.system({ kind: 'raiseLevel', level: 5 });
  let now = 0;
  const replica = {
    state: cluster.state,
    leader: SELF,
    barrier: vi.fn(async () => {}),
    propose: vi.fn(async (by: Principal, commands: readonly Command[]) => {
      const results = cluster.propose(by, commands);
      leases.changed(cluster.last.events);
      return results;
    }),
  };
  const member = testMember({ self: SELF, replica, monotonicNow: () => now });
  const leases: GroupLeases = new GroupLeases(member);
  const service = new GroupService(member, { leases, watch: { until: () => expect.unreachable() } });
  leases.start();
  cluster.local(LEASED, inGroup(1));
  leases.changed(cluster.last.events);
  async function leaseAfter(ms: number): Promise<string | undefined> {
    now += ms;
    await leases.review();
    return cluster.group(1).lease?.state;
  }
  return { cluster, replica, leases, leaseAfter, renew: (by = LOCAL) => service.renew(GROUP, by), service };
}

describe('the lease of a group', () => {
  it('lasts while it is renewed, without an entry in the log', async () => {
    const { cluster, leaseAfter, renew } = setUp();
    const { index } = cluster;
    for (let round = 0; round < 5; round += 1) {
      expect(await leaseAfter(LEASE_MS - 1)).toBe('held');
      await Promise.all([renew(), renew()]);
    }
    expect(cluster.index).toBe(index);
  });

  it('cancels the jobs when it expires, and refuses what arrives late', async () => {
    const { cluster, leaseAfter, renew } = setUp();
    expect(await leaseAfter(LEASE_MS + 1)).toBe('expired');
    expect(cluster.job(1)).toMatchObject({
      state: 'cancelled',
      reason: "cancelled by the expiry of the group's lease",
    });
    expect(cluster.group(1).state).toBe('finished');
    await expect(renew()).rejects.toMatchObject({
      code: 'leaseExpired',
      message: `the group ${GROUP} was cancelled, because its lease was not renewed for 30s`,
    });
    expect(cluster.local(inGroup(2))).toMatchObject([{ code: 'leaseExpired' }]);
  });

  it('is not renewed by the activity of its jobs, and also expires in a closed group', async () => {
    const { replica, leaseAfter } = setUp();
    await leaseAfter(LEASE_MS - 1);
    await replica.propose(LOCAL, [inGroup(2), { kind: 'closeGroup', id: GROUP }]);
    expect(await leaseAfter(2)).toBe('expired');
  });

  it('begins again at a new leader, however long there was none', async () => {
    const { leases, leaseAfter, renew } = setUp();
    leases.stop();
    await expect(renew()).rejects.toMatchObject({ code: 'notLeader' });
    expect(await leaseAfter(100 * LEASE_MS)).toBe('held');
    leases.start();
    expect(await leaseAfter(LEASE_MS + LIMITS.groupLeaseGraceMs)).toBe('held');
    expect(await leaseAfter(1)).toBe('expired');
  });

  it('survives a restart of the cluster', () => {
    const { cluster } = setUp();
    cluster.reload();
    const leases = new GroupLeases(testMember({ replica: { state: cluster.state } }));
    leases.start();
    expect(leases.renew(GROUP)).toBe(true);
  });

  it('ignores the time of the log', async () => {
    const { cluster, leaseAfter } = setUp();
    cluster.pass(100 * LEASE_MS);
    expect(await leaseAfter(1)).toBe('held');
    cluster.system({ kind: 'setClock', at: 1 });
    expect(await leaseAfter(LEASE_MS)).toBe('expired');
  });

  it('does not expire at a leader without a quorum', async () => {
    const { replica, leaseAfter, renew } = setUp();
    replica.barrier.mockRejectedValueOnce(new Fault('noLeader', 'no quorum'));
    expect(await leaseAfter(LEASE_MS + 1)).toBe('held');
    await renew();
    expect(await leaseAfter(LEASE_MS)).toBe('held');
  });

  it('is not renewed while its expiry may still be committed', async () => {
    const { replica, leaseAfter, renew } = setUp();
    replica.propose.mockRejectedValueOnce(new Fault('timedOut', 'the outcome is unknown'));
    expect(await leaseAfter(LEASE_MS + 1)).toBe('held');
    await replica.propose(LOCAL, [inGroup(2)]);
    await expect(renew()).rejects.toMatchObject({ code: 'notLeader' });
    expect(await leaseAfter(1)).toBe('expired');
  });

  it('is released when the group finishes, so that an expiry on its way changes nothing', async () => {
    const { cluster, renew } = setUp();
    cluster.local({ kind: 'closeGroup', id: GROUP });
    cluster.system(assign(1, 1), started(1, 1), ended(1, 1, FAILED));
    cluster.system({ kind: 'expireGroupLease', id: GROUP });
    expect(await renew()).toMatchObject({ state: 'finished', cancelledBy: null, lease: { state: 'released' } });
  });

  it('is released when the group is cancelled', async () => {
    const { cluster, replica, leaseAfter } = setUp();
    cluster.system(assign(1, 1), started(1, 1));
    await replica.propose(LOCAL, [{ kind: 'cancelGroup', id: GROUP }]);
    expect(await leaseAfter(LEASE_MS + 1)).toBe('released');
  });

  it('cannot be renewed by a job of the group, or added later', async () => {
    const { cluster, service, renew } = setUp();
    await expect(renew(jobPrincipal({ id: jobId(1), attempt: 1 }))).rejects.toMatchObject({ code: 'forbidden' });
    cluster.local(createGroup(2));
    await expect(service.renew(groupId(2), LOCAL)).rejects.toMatchObject({ code: 'wrongState' });
  });

  it('needs level 5', () => {
    const cluster = TestReplica.withRunner();
    cluster.system({ kind: 'raiseLevel', level: 4 });
    expect(cluster.local(LEASED)).toMatchObject([{ code: 'needsUpgrade' }]);
  });
});
