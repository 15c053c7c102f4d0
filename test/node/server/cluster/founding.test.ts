import { describe, expect, it } from 'vitest';
import { createCluster, type Founding } from '../../../../node/server/cluster/founding.ts';
import type { PeerNetwork } from '../../../../node/server/p2p/network.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { KeyRing } from '../../../../node/server/secrets/key-ring.ts';
import type { DataFolder } from '../../../../node/server/storage/data-folder.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

const SELF = 'self' as NodeId;
const OTHER = 'other' as NodeId;
const keys = new KeyRing({} as DataFolder, { clusterKey: new Uint8Array(32), otherKeys: [] });
const FOUNDING: Founding = { kind: 'known', clusterId: 'c', keys };

function setUp(configuration: { voters?: NodeId[]; learners?: NodeId[] }) {
  const proposed: Command[] = [];
  const secrets = new Map<string, string>();
  let barriers = 0;
  const replica = {
    state: new ClusterState(STATE_LAYERS),
    consensus: { configuration: { voters: [SELF], outgoing: [], learners: [], learnersNext: [], ...configuration } },
    barrier: async () => void (barriers += 1),
    propose: async (_by: unknown, commands: readonly Command[]) => {
      proposed.push(...commands);
      return commands.map(() => ({ ok: true as const }));
    },
  } as unknown as Replica;
  const folder = {
    readSecret: async (name: string) => secrets.get(name) ?? null,
    writeSecret: async (name: string, text: string) => void secrets.set(name, text),
  } as unknown as DataFolder;
  const network = { self: SELF, addresses: () => ['/ip4/127.0.0.1/tcp/1'] } as unknown as PeerNetwork;
  const create = () => createCluster({ folder, replica, network, founding: FOUNDING }, 'required');
  return { create, proposed, secrets, barriers: () => barriers };
}

describe('createCluster', () => {
  it('writes the first entry with the tokens from the data folder', async () => {
    const { create, proposed, secrets } = setUp({});
    const created = await create();
    expect(proposed.map(({ kind }) => kind)).toEqual(['createCluster', 'raiseLevel', 'createToken', 'createJoinToken']);
    expect(created?.adminToken).toBe(secrets.get('admin.token'));
    expect(created?.joinToken).toBe(secrets.get('join.token'));
  });

  it.each([
    ['voters', { voters: [SELF, OTHER] }],
    ['learners', { learners: [OTHER] }],
  ])('does not wait when there are other %s, because the log has its first entry', async (_what, configuration) => {
    const { create, proposed, barriers } = setUp(configuration);
    expect(await create()).toBeNull();
    expect(barriers()).toBe(0);
    expect(proposed).toEqual([]);
  });

  it('creates no cluster when this node was removed from its own', async () => {
    const { create, proposed } = setUp({ voters: [OTHER] });
    expect(await create()).toBeNull();
    expect(proposed).toEqual([]);
  });
});
