import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createNodeKey, nodeIdOf, signAs } from '../../../../node/platform/libp2p/identity.ts';
import { encodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import { answerNonMember, requestStanding, join, tryJoin } from '../../../../node/server/cluster/joining.ts';
import type { RefusedRequest } from '../../../../node/server/identity/access-notes.ts';
import { hashSecret } from '../../../../node/server/identity/token-service.ts';
import type { PeerNetwork } from '../../../../node/server/p2p/network.ts';
import { successionText } from '../../../../node/server/recovery/succession.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

const logger = pino({ level: 'silent' });
const { signal } = new AbortController();
const MEMBER = 'member' as NodeId;
const LEARNER = 'learner' as NodeId;
const STRANGER = 'stranger' as NodeId;
const REMOVED = 'removed' as NodeId;
const REQUEST = {
  token: 'j' as TokenId,
  secret: 's',
  addresses: ['/ip4/127.0.0.1/tcp/1'],
  version: '1',
  succession: null,
};

/** A member, and the network of a node that sends requests to it. */
function setUp(asker: NodeId, onPropose: () => unknown = () => undefined) {
  const proposed: Command[] = [];
  const added: unknown[] = [];
  const configuration = { voters: [MEMBER], outgoing: [], learners: [LEARNER], learnersNext: [] };
  const state = { leader: MEMBER as NodeId | null };
  const replica = {
    get leader() {
      return state.leader;
    },
    state: new ClusterState(STATE_LAYERS),
    consensus: { configuration },
    barrier: async () => undefined,
    propose: async (_by: unknown, commands: readonly Command[]) => {
      proposed.push(...commands);
      onPropose();
      return commands.map(() => ({ ok: true as const }));
    },
    changeMembership: async (...change: unknown[]) => void added.push(change),
  } as unknown as Replica;
  replica.state.removed.set(REMOVED, { index: 1 });
  const connected: NodeId[] = [];
  const here = {
    self: MEMBER,
    connected: () => connected,
    addresses: () => ['/ip4/127.0.0.1/tcp/2'],
  } as unknown as PeerNetwork;
  const refusals: RefusedRequest[] = [];
  const parts = {
    replica,
    network: here,
    members: () => new Map(),
    keys: { clusterKey: new Uint8Array(32) },
    accessNotes: { refused: (request: RefusedRequest) => void refusals.push(request) },
  };
  const network = {
    join: (_addresses: readonly string[], body: Uint8Array) => answerNonMember(parts, asker, body),
  } as unknown as PeerNetwork;
  return { network, connected, state, configuration, proposed, added, refusals, joinTokens: replica.state.joinTokens };
}

describe('a node that asks whether it is a member', () => {
  it.each([
    [MEMBER, 'member'],
    [LEARNER, 'member'],
    [STRANGER, 'none'],
  ])('as %s receives: %s', async (asker, standing) => {
    const { network, proposed } = setUp(asker);
    expect(await requestStanding(network, [])).toBe(standing);
    expect(proposed).toEqual([]);
  });

  it('receives an error from a member without a leader', async () => {
    const { network, state } = setUp(STRANGER);
    state.leader = null;
    await expect(requestStanding(network, [])).rejects.toMatchObject({ code: 'noLeader' });
  });
});

describe('the trial of a join token', () => {
  const id = REQUEST.token;
  const valid = { id, hash: hashSecret('s'), uses: 1, usedBy: [], expiresAt: Number.MAX_SAFE_INTEGER };

  it.each([
    ['valid', {}, null, 'accepted'],
    ['unknown', { hash: 'other' }, null, 'joinRefused'],
    ['expired', { expiresAt: 1 }, null, 'tokenExpired'],
    ['used up', { usedBy: [LEARNER] }, null, 'tokenUsedUp'],
    ['used by the same node', { usedBy: [LEARNER] }, LEARNER, 'accepted'],
    ['for the key of a removed node', {}, REMOVED, 'memberRemoved'],
    ['for the key of a voter', {}, MEMBER, 'joinRefused'],
  ])('that is %s changes nothing', async (_, changes, node, expected) => {
    const { network, proposed, added, joinTokens } = setUp(STRANGER);
    joinTokens.set(id, { ...valid, ...changes });
    const result = await tryJoin(network, [], { id, secret: 's', version: '1', node }).then(
      () => 'accepted',
      (error: { code: string }) => error.code,
    );
    expect(result).toEqual(expected);
    expect(proposed).toEqual([]);
    expect(added).toEqual([]);
  });
});

describe('a node that joins', () => {
  it('uses its token and becomes a learner', async () => {
    const { network, proposed, added } = setUp(STRANGER);
    const { members } = await join({ network, logger, signal }, [], REQUEST);
    expect([...members.keys()]).toEqual([MEMBER]);
    expect(proposed).toMatchObject([{ kind: 'useJoinToken', id: 'j', node: STRANGER }]);
    expect(added).toEqual([[STRANGER, 'learner']]);
  });

  it('may repeat its request while it is a learner', async () => {
    const { network, added } = setUp(LEARNER);
    await join({ network, logger, signal }, [], REQUEST);
    expect(added).toEqual([]);
  });

  it('is refused with the ID of a voter, because it may have forgotten a vote', async () => {
    const { network, proposed, refusals } = setUp(MEMBER);
    await expect(join({ network, logger, signal }, [], REQUEST)).rejects.toMatchObject({ code: 'joinRefused' });
    expect(proposed).toEqual([]);
    expect(refusals).toMatchObject([{ action: 'joinCluster', object: MEMBER, code: 'joinRefused' }]);
  });

  it('is refused also by a member that learns only during the request that the ID is a voter', async () => {
    const { network, configuration } = setUp(STRANGER, () => configuration.voters.push(STRANGER));
    await expect(join({ network, logger, signal }, [], REQUEST)).rejects.toMatchObject({ code: 'joinRefused' });
  });

  it.each([null, 7, {}, { ...REQUEST, addresses: 'x' }, { ...REQUEST, succession: 7 }, { ...REQUEST, token: [] }])(
    'is refused as malformed: %j',
    async (request) => {
      const { network, proposed } = setUp(STRANGER);
      await expect(network.join([], encodeVersioned(request))).rejects.toMatchObject({ code: 'invalidRequest' });
      expect(proposed).toEqual([]);
    },
  );

  it('rejects an invalid response', async () => {
    const network = { join: async () => encodeVersioned({ members: 7 }) } as unknown as PeerNetwork;
    await expect(join({ network, logger, signal }, [], REQUEST)).rejects.toMatchObject({ code: 'peerUnreachable' });
    await expect(requestStanding(network, [])).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  it('replaces a member only with a proof of that member', async () => {
    const { network, proposed, added } = setUp(STRANGER);
    const request = { ...REQUEST, succession: { former: LEARNER, proof: 'forged' } };
    await expect(join({ network, logger, signal }, [], request)).rejects.toMatchObject({ code: 'joinRefused' });
    expect(proposed).toEqual([]);
    expect(added).toEqual([]);
  });

  it('does not replace a member that still runs, because the node was a copy of it', async () => {
    const { network, connected, configuration, added } = setUp(STRANGER);
    const key = await createNodeKey();
    const former = nodeIdOf(key);
    configuration.learners.push(former);
    connected.push(former);
    const proof = await signAs(key, successionText('', former, STRANGER));
    await join({ network, logger, signal }, [], { ...REQUEST, succession: { former, proof } });
    expect(added).toEqual([[STRANGER, 'learner']]);
  });
});

describe('a join request that fails', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** The member handles each request, and its first answers are replaced by the errors. */
  async function joinAfter(errors: readonly Error[], stop = signal) {
    const member = setUp(STRANGER);
    let requests = 0;
    const network = {
      addresses: () => [],
      async join(addresses: readonly string[], body: Uint8Array) {
        const answer = await member.network.join(addresses, body);
        const error = errors[requests++];
        if (error !== undefined) throw error;
        return answer;
      },
    };
    const began = Date.now();
    const outcomeOf = (result: string) => ({ result, requests, waitedMs: Date.now() - began });
    const outcome = join({ network, logger, signal: stop }, [], REQUEST).then(
      () => outcomeOf('joined'),
      (error: Error) => outcomeOf(error.message),
    );
    await vi.runAllTimersAsync();
    return await outcome;
  }

  it.each(['peerUnreachable', 'noLeader', 'overloaded', 'timedOut', 'stopping'] as const)(
    'is repeated after %s',
    async (code) => {
      const fault = new Fault(code, 'not now');
      expect(await joinAfter([fault, fault])).toMatchObject({ result: 'joined', requests: 3 });
    },
  );

  it.each(['changeInProgress', 'wrongCluster'] as const)('is repeated after %s', async (code) => {
    expect(await joinAfter([new Rejection(code, 'not now')])).toMatchObject({ result: 'joined', requests: 2 });
  });

  it('is not repeated when the node is being stopped', async () => {
    const outcome = await joinAfter([new Fault('noLeader', 'not now')], AbortSignal.abort(new Error('stopped')));
    expect(outcome).toEqual({ result: 'stopped', requests: 1, waitedMs: 0 });
  });

  it('ends with the last fault, after pauses of a few seconds in all', async () => {
    const faults = Array.from({ length: 20 }, (_, at) => new Fault('peerUnreachable', `attempt ${at + 1}`));
    const { waitedMs, ...outcome } = await joinAfter(faults);
    expect(outcome).toEqual({ result: 'attempt 5', requests: 5 });
    expect(waitedMs).toBeGreaterThan(2000);
    expect(waitedMs).toBeLessThan(6000);
  });

  it.each([new Rejection('tokenExpired', 'final'), new Fault('corrupt', 'final')])(
    'is not repeated after $code',
    async (error) => {
      expect(await joinAfter([error])).toEqual({ result: 'final', requests: 1, waitedMs: 0 });
    },
  );
});
