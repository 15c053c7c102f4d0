import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../../node/server/config/config.ts';
import { DutyList } from '../../../../node/server/member/duty-list.ts';
import type { PeerNetwork } from '../../../../node/server/p2p/network.ts';
import type { PresentedToken } from '../../../../node/server/replica/forwarded-principals.ts';
import { raftOptions, REPLICA_LIMITS, REPLICA_TIMES } from '../../../../node/server/replica/limits.ts';
import { Replica } from '../../../../node/server/replica/replica.ts';
import { hashSecret } from '../../../../node/server/identity/token-service.ts';
import { SYSTEM_RUNTIME } from '../../../../node/server/replica/runtime.ts';
import { openLogStore } from '../../../../node/server/storage/log-store.ts';
import { createSnapshotInbox } from '../../../../node/server/storage/snapshot-inbox.ts';
import type { LogStore } from '../../../../node/server/storage/ports.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { SYSTEM } from '../../../../src/access/auth.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { encodeProposal } from '../../../../src/state/codec.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { CONTROL } from '../../../../node/server/replica/control-messages.ts';

const SELF = 'self' as NodeId;
const SILENT = 'silent' as NodeId;

let answer: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>;

/** A network in which no other node is reachable. */
const NETWORK = {
  self: SELF,
  handle: (_kind: string, handler: typeof answer) => (answer = handler),
  onRaft: () => undefined,
  sendRaft: () => 'dropped',
} as unknown as PeerNetwork;

let folder: TempFolder | null = null;
let replica: Replica | null = null;

afterEach(async () => {
  await replica?.close();
  await folder?.remove();
});

async function leaderAlone(changeDeadlineMs: number): Promise<Replica> {
  folder = await makeTempFolder('replica');
  return openIn(folder, await openLogStore(join(folder.path, 'log')), changeDeadlineMs);
}

async function openIn({ path }: TempFolder, log: LogStore, changeDeadlineMs: number): Promise<Replica> {
  const state = join(path, 'state');
  const store = await openStateStore(state, 0);
  const inbox = createSnapshotInbox(state);
  const logger = pino({ level: 'silent' });
  const opened = await Replica.open(
    {
      layers: STATE_LAYERS,
      self: SELF,
      session: 'session',
      log,
      store,
      inbox,
      network: NETWORK,
      runtime: SYSTEM_RUNTIME,
      logger,
    },
    {
      timing: DEFAULT_TIMING,
      raft: raftOptions(DEFAULT_TIMING),
      limits: REPLICA_LIMITS,
      times: { ...REPLICA_TIMES, changeDeadlineMs },
      initial: { voters: [SELF], outgoing: [], learners: [], learnersNext: [] },
    },
    new DutyList((error) => {
      throw error;
    }),
  );
  replica = opened;
  opened.start();
  await waitUntil('the only voter to lead', () => (opened.isLeader ? true : null));
  await opened.barrier();
  return opened;
}

describe('a replica that starts again', () => {
  it('does not keep a second copy of the entries that it loaded', async () => {
    await (await leaderAlone(60_000)).close();
    const again = folder as TempFolder;
    const log = await openLogStore(join(again.path, 'log'));
    const read = log.loaded.entries.length;
    const opened = await openIn(again, log, 60_000);
    expect(read).toBe(1);
    expect(log.loaded.entries.length).toBe(0);
    expect(opened.consensus.firstIndex).toBe(1);
  });
});

describe('a membership change', () => {
  it('resolves once it is committed', async () => {
    const opened = await leaderAlone(60_000);
    await opened.changeMembership(SILENT, 'learner');
    expect(opened.consensus.configuration).toMatchObject({ voters: [SELF], learners: [SILENT] });
    await opened.changeMembership(SILENT, 'none');
    expect(opened.consensus.configuration.learners).toEqual([]);
  });

  it('fails with an unknown outcome after its deadline if there is no quorum', async () => {
    const opened = await leaderAlone(50);
    const change = opened.change({ kind: 'replace', voters: [SELF, SILENT], learners: [] });
    await expect(change).rejects.toMatchObject({ code: 'timedOut', message: expect.stringContaining('may still be') });
  });

  it('is refused immediately if it is invalid', async () => {
    const opened = await leaderAlone(60_000);
    await expect(opened.change({ kind: 'promote', node: SILENT })).rejects.toMatchObject({ code: 'invalidChange' });
  });
});

describe('a leader to which a member forwards proposals', () => {
  const OTHER = 'other' as NodeId;
  const createToken = (id: string, secret: string): Command => {
    const hash = hashSecret(secret);
    return { kind: 'createToken', id: id as TokenId, name: id, hash, scopes: ['cluster:write'], expiresAt: null };
  };

  /** @returns the queues that exist after the member has forwarded proposals to set `named` and `other` */
  async function queuesAfter(token: string, tokens: readonly { id: string; secret: string }[]) {
    const opened = await leaderAlone(60_000);
    await opened.propose(SYSTEM, [
      { kind: 'createCluster', clusterId: 'c', auth: 'required' },
      { kind: 'raiseLevel', level: 2 },
      createToken('seen', 'secret'),
      createToken('unseen', 'other secret'),
    ]);
    const proposals = ['seen', token].map((by, at) =>
      encodeProposal({
        principal: { id: `token:${by}`, token: by as TokenId, kind: 'token' },
        origin: 'elsewhere',
        sequence: at + 1,
        commands: [{ kind: 'setQueue', name: `of-${by}`, change: { weight: 2 } }],
      }),
    );
    const request = CONTROL.encode({ kind: 'propose', proposals, tokens: tokens as readonly PresentedToken[] });
    expect(CONTROL.decodeAnswer('propose', await answer(OTHER, request))).toEqual({ kind: 'taken' });
    await opened.propose(SYSTEM, [createToken('last', 'x')]);
    return [...opened.state.queues.keys()];
  }
  const seen = { id: 'seen', secret: 'secret' };

  it('accepts them with the secrets that clients have presented to the member', async () => {
    expect(await queuesAfter('unseen', [seen, { id: 'unseen', secret: 'other secret' }])).toEqual([
      'of-seen',
      'of-unseen',
    ]);
  });

  it.each([[[seen]], [[seen, { id: 'unseen', secret: 'secret' }]]])(
    'drops those on behalf of a token that the member has not seen',
    async (tokens) => {
      expect(await queuesAfter('unseen', tokens)).toEqual(['of-seen']);
    },
  );
});
