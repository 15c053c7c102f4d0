import { type Configuration, membersOf } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { expectKnownLevel, LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { createClusterKey } from '../../platform/libp2p/cluster-key.ts';
import { newId } from '../../platform/new-id.ts';
import { VERSION } from '../../platform/version.ts';
import type { NodeConfig } from '../config/config.ts';
import { formatToken, hashSecret, makeToken, parseToken } from '../identity/token-service.ts';
import { decodeJoinToken, encodeJoinToken, JOIN_TOKEN_PREFIX, type JoinToken } from '../p2p/join-token.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import { pendingRejoin } from '../recovery/rejoin.ts';
import type { SignedSuccession } from '../recovery/succession.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import type { OtherKey } from '../secrets/cluster-keys.ts';
import { KeyRing } from '../secrets/key-ring.ts';
import type { DataFolder } from '../storage/data-folder.ts';
import { join, type MemberJoinDependencies } from './joining.ts';
import type { KnownMembers } from './membership.ts';

const FIRST_JOIN_TOKEN = { uses: 16, ttlMs: 24 * 60 * 60 * 1000 } as const;
const ADMIN_TOKEN = 'admin.token';
const JOIN_TOKEN = 'join.token';
/**
 * The members that accepted this node, with their addresses. The node needs them to find the cluster until its log has
 * arrived.
 */
const INTRODUCTION = 'introduction.json';

/** How this node got its cluster: from its data folder, as a new cluster, or by joining. */
export type Founding =
  | { readonly kind: 'known'; readonly clusterId: string; readonly keys: KeyRing }
  | {
      readonly kind: 'joining';
      readonly clusterId: string;
      readonly keys: KeyRing;
      readonly token: JoinToken;
      /** The former identity of a node that returns with a new id, or null for a new node. */
      readonly succession: SignedSuccession | null;
    };

/**
 * Decides from the data folder and the flags whether this node continues in its cluster, creates one or joins one.
 * @throws Rejection `wrongCluster`, `joinRefused`, `invalidRequest`
 */
export async function findCluster(folder: DataFolder, config: NodeConfig): Promise<Founding> {
  const rejoin = await pendingRejoin(folder);
  if (rejoin !== null) return joining(folder, rejoin.token, rejoin.succession);
  const token = joinTokenOf(config);
  if (folder.format.clusterId !== null) {
    if (token !== null && token.clusterId !== folder.format.clusterId) {
      throw new Rejection('wrongCluster', 'the data folder and the join token belong to different clusters');
    }
    return { kind: 'known', clusterId: folder.format.clusterId, keys: await KeyRing.read(folder) };
  }
  if (token !== null) return joining(folder, token, null);
  if (config.bootstrap || config.mode === 'dev') return foundCluster(folder);
  if (config.join.length > 0) {
    throw new Rejection('joinRefused', 'a new node needs a join token: an address does not include the cluster key');
  }
  throw new Rejection('invalidRequest', 'the data folder is empty: use --bootstrap for a new cluster or --join TOKEN');
}

function joining(folder: DataFolder, token: JoinToken, succession: SignedSuccession | null): Founding {
  const keys = new KeyRing(folder, { clusterKey: token.key, otherKeys: [] });
  return { kind: 'joining', clusterId: token.clusterId, keys, token, succession };
}

async function bindCluster(
  folder: DataFolder,
  clusterId: string,
  keys: KeyRing,
  otherKeys: readonly OtherKey[] = [],
): Promise<void> {
  await keys.replace({ clusterKey: keys.clusterKey, otherKeys });
  await folder.bindCluster(clusterId);
}

/**
 * Joins the cluster if necessary.
 * @returns the members that accepted this node, which are the only ones it knows until its log has arrived; empty for
 * the node that created the cluster
 */
export async function joinIfNeeded(
  folder: DataFolder,
  founding: Founding,
  parts: MemberJoinDependencies,
): Promise<KnownMembers> {
  if (founding.kind !== 'joining') return readIntroduction(folder);
  const { id, secret, addresses } = founding.token;
  const { succession } = founding;
  const request = { token: id, secret, addresses: parts.network.addresses(), version: VERSION, succession };
  const { members, level, otherKeys } = await join(parts, addresses, request);
  if (!(await folder.prepareLevel(level))) expectKnownLevel(level);
  await folder.writeSecret(INTRODUCTION, JSON.stringify([...members]));
  await bindCluster(folder, founding.clusterId, founding.keys, otherKeys);
  await folder.removeSecret('rejoin.json');
  return members;
}

async function readIntroduction(folder: DataFolder): Promise<KnownMembers> {
  const text = await folder.readSecret(INTRODUCTION);
  try {
    return new Map(text === null ? [] : (JSON.parse(text) as [NodeId, string[]][]));
  } catch (error) {
    throw new Fault('corrupt', `${INTRODUCTION} in the data folder cannot be read`, { cause: error });
  }
}

async function foundCluster(folder: DataFolder): Promise<Founding> {
  const clusterId = newId();
  const keys = new KeyRing(folder, { clusterKey: createClusterKey(), otherKeys: [] });
  await folder.prepareLevel(LATEST_LEVEL);
  await bindCluster(folder, clusterId, keys);
  return { kind: 'known', clusterId, keys };
}

/**
 * Returns the configuration for an empty log. A node that was accepted by other members joins them; any other node is
 * the only voter of a new cluster.
 */
export function initialConfiguration(self: NodeId, introduced: KnownMembers): Configuration {
  const voters = introduced.size === 0 ? [self] : [];
  return { voters, outgoing: [], learners: [], learnersNext: [] };
}

export interface CreatedTokens {
  readonly adminToken: string;
  readonly joinToken: string;
}

/**
 * Writes the first entry of a new cluster with its first two tokens. The tokens are in the data folder before they are
 * in the log, so a crash in between loses nothing: the next start proposes the same ones. A node with other members
 * does not write the entry and does not wait for them, since they may be offline. They joined with a token from the
 * log, so the log already has its first entry.
 * @returns the tokens, or null if the cluster already has its first entry
 */
export async function createCluster(
  parts: {
    readonly folder: DataFolder;
    readonly replica: Replica;
    readonly network: PeerNetwork;
    readonly founding: Founding;
  },
  auth: 'required' | 'loopbackOpen',
): Promise<CreatedTokens | null> {
  const { folder, replica, network, founding } = parts;
  if ([...membersOf(replica.consensus.configuration)].some((id) => id !== network.self)) return null;
  await replica.barrier();
  if (replica.state.cluster !== null) return null;
  const adminToken = await readOrCreateToken(folder, ADMIN_TOKEN, () => formatToken(makeToken()));
  const joinToken = await readOrCreateToken(folder, JOIN_TOKEN, () =>
    formatJoinToken(founding, network, makeToken(), Date.now() + FIRST_JOIN_TOKEN.ttlMs),
  );
  const admin = parseToken(adminToken);
  if (admin === null) throw new Rejection('invalidRequest', `${ADMIN_TOKEN} in the data folder is damaged`);
  const join = decodeJoinToken(joinToken);
  throwIfRefused(
    await replica.propose(SYSTEM, [
      { kind: 'createCluster', clusterId: founding.clusterId, auth },
      { kind: 'raiseLevel', level: LATEST_LEVEL },
      { kind: 'createToken', id: admin.id, hash: admin.hash, name: 'admin', scopes: ['admin'], expiresAt: null },
      {
        kind: 'createJoinToken',
        id: join.id,
        hash: hashSecret(join.secret),
        uses: FIRST_JOIN_TOKEN.uses,
        expiresAt: join.expiresAt,
      },
    ]),
  );
  return { adminToken, joinToken };
}

export function formatJoinToken(
  founding: Founding,
  network: PeerNetwork,
  token: { readonly id: JoinToken['id']; readonly secret: string },
  expiresAt: number,
): string {
  return encodeJoinToken({
    clusterId: founding.clusterId,
    key: founding.keys.clusterKey,
    addresses: network.addresses(),
    id: token.id,
    secret: token.secret,
    expiresAt,
  });
}

async function readOrCreateToken(
  folder: DataFolder,
  name: 'admin.token' | 'join.token',
  make: () => string,
): Promise<string> {
  const known = await folder.readSecret(name);
  if (known !== null) return known.trim();
  const made = make();
  await folder.writeSecret(name, made);
  return made;
}

/**
 * Returns the configured join token, or null. Addresses that are given in addition are tried after those in the token,
 * which may belong to a node that is gone.
 */
function joinTokenOf(config: NodeConfig): JoinToken | null {
  const text = config.join.find((item) => item.startsWith(JOIN_TOKEN_PREFIX));
  if (text === undefined) return null;
  const token = decodeJoinToken(text);
  return { ...token, addresses: [...token.addresses, ...joinAddressesOf(config)] };
}

export function joinAddressesOf({ join }: Pick<NodeConfig, 'join'>): readonly string[] {
  return join.filter((item) => !item.startsWith(JOIN_TOKEN_PREFIX));
}
