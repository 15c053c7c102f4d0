import { rm } from 'node:fs/promises';
import { newId } from '../../platform/new-id.ts';
import type { Configuration, Index, NodeId, Term } from '../../../raft/index.ts';
import { ONLY_RECORD_KEY } from '../../../src/backups/backups.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { decodeNodeKey, nodeIdOf } from '../../platform/libp2p/identity.ts';
import { readWrongState, type WrongState } from './wrong-state.ts';
import { type DataFolder, openNodeFolder } from '../storage/data-folder.ts';
import { expectAppliedEntries, openLogStore } from '../storage/log-store.ts';
import type { LogStore } from '../storage/ports.ts';
import { openStateStore } from '../storage/state-store.ts';
import { onlyVoter, forkCluster } from './cluster-fork.ts';

/** A summary of what the data folder of one surviving member holds, for choosing the member to recover from. */
export interface Survivor {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  /**
   * The term of the last entry. The survivor with the higher term, then the higher index, has the most complete log.
   */
  readonly lastTerm: Term;
  readonly lastIndex: Index;
  /** The last index that is known to be committed. Later entries may be committed too. */
  readonly commitIndex: Index;
  readonly members: readonly FormerMember[];
  /** The address of the cluster's bucket, as far as this node has applied the log, or null if the cluster has none. */
  readonly bucket: string | null;
  /** How the state of this node differs from that of the majority, or null if no difference is known. */
  readonly wrongState: WrongState | 'unknown' | null;
}

export interface FormerMember {
  readonly id: NodeId;
  readonly role: 'voter' | 'learner';
  readonly http: string | null;
}

/** A survivor whose folder is locked. Nothing is changed before `recover`. */
export interface OpenSurvivor extends Survivor {
  /** Makes the node the only voter of a new cluster with everything in its log. Returns the cluster's ID. */
  recover(): Promise<string>;
  close(): Promise<void>;
}

/**
 * Opens the folder of a stopped node.
 * @throws Rejection `notFound`, `conflict` when a node uses the folder, `forbidden` when it is another user's; Fault
 *   `corrupt` when its log or state is damaged
 */
export async function openSurvivor(dataDir: string): Promise<OpenSurvivor> {
  const { folder, clusterId } = await openNodeFolder(dataDir);
  try {
    return await withLog(folder, clusterId);
  } catch (error) {
    await folder.close();
    throw error;
  }
}

async function withLog(folder: DataFolder, clusterId: string): Promise<OpenSurvivor> {
  const nodeId = await readNodeId(folder);
  const log = await openLogStore(folder.parts.log, { expected: 'existing' });
  try {
    const survivor = await describe(folder, log, nodeId, clusterId);
    if (survivor.lastIndex === 0)
      throw new Rejection('wrongState', 'this node has not received any data of its cluster yet');
    return {
      ...survivor,
      recover: () => recover(folder, log, survivor),
      async close() {
        await log.close();
        await folder.close();
      },
    };
  } catch (error) {
    await log.close();
    throw error;
  }
}

async function readNodeId(folder: DataFolder): Promise<NodeId> {
  const key = await folder.readSecret('node.key');
  if (key === null) throw new Fault('corrupt', 'node.key is missing from the data folder');
  return nodeIdOf(decodeNodeKey(Buffer.from(key.trim(), 'base64url')));
}

async function describe(folder: DataFolder, log: LogStore, nodeId: NodeId, clusterId: string): Promise<Survivor> {
  const { snapshot, entries, hardState } = log.loaded;
  const last = entries.at(-1) ?? snapshot ?? { index: 0, term: 0 };
  const configuration = configurationOf(log) ?? onlyVoter(nodeId);
  return {
    nodeId,
    clusterId,
    lastTerm: last.term,
    lastIndex: last.index,
    commitIndex: Math.max(hardState.commit, snapshot?.index ?? 0),
    ...(await readState(folder, configuration, log)),
    wrongState: await readWrongState(folder),
  };
}

/** Returns the newest configuration, whether it is committed or not (paper §6). */
function configurationOf({ loaded: { entries, snapshot } }: LogStore): Configuration | null {
  const entry = entries.findLast(({ kind }) => kind === 'configuration');
  return entry?.kind === 'configuration' ? entry.configuration : (snapshot?.configuration ?? null);
}

async function readState(
  folder: DataFolder,
  { voters, outgoing, learners, learnersNext }: Configuration,
  log: LogStore,
): Promise<Pick<Survivor, 'members' | 'bucket'>> {
  const logBegin = log.loaded.snapshot?.index ?? 0;
  const store = await openStateStore(folder.parts.state, logBegin);
  try {
    expectAppliedEntries(log, store);
    if (store.applied < logBegin) {
      const lack = `the state in ${folder.parts.state} ends at ${store.applied}, and the log begins after ${logBegin}`;
      throw new Fault('corrupt', `${lack}: recover from another data folder, or restore a backup`);
    }
    const voting = new Set([...voters, ...outgoing]);
    const members: FormerMember[] = [];
    for (const id of new Set([...voting, ...learners, ...learnersNext])) {
      const node = await store.get('node', id);
      members.push({ id, role: voting.has(id) ? 'voter' : 'learner', http: node?.http ?? null });
    }
    return { members, bucket: (await store.get('bucket', ONLY_RECORD_KEY))?.address ?? null };
  } finally {
    await store.close();
  }
}

/**
 * Makes the survivor the only voter of a new cluster. The cluster id of the folder is written first: from then on,
 * members of the old cluster do not communicate with this node, and an interrupted recovery is repeated. The entries
 * are appended to the log last, which completes the recovery.
 */
async function recover(folder: DataFolder, log: LogStore, survivor: Survivor): Promise<string> {
  const { nodeId, lastIndex, commitIndex } = survivor;
  const clusterId = newId();
  // Cached results name entries of the log, which may be lost, and other members may have replaced or discarded them.
  await rm(folder.parts.results, { recursive: true, force: true });
  await folder.rebind(clusterId, nodeId);
  // Remove the files that describe the old cluster.
  await folder.removeSecret('join.token');
  await folder.removeSecret('introduction.json');
  await folder.removeSecret('removed.json');
  await folder.removeSecret('wrong-state.json');
  await folder.removeSecret('copied.json');
  const end = { index: lastIndex, term: Math.max(log.loaded.hardState.term, survivor.lastTerm) };
  const fork = forkCluster({ self: nodeId, clusterId, secrets: 'keep' }, end, commitIndex);
  await log.persist({ seq: 1, truncateFrom: null, snapshot: null, messages: [], ...fork });
  return clusterId;
}
