import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { PrivateKey } from '@libp2p/interface';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { syncFolder } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { createNodeKey, decodeNodeKey, encodeNodeKey, nodeIdOf, signAs } from '../../platform/libp2p/identity.ts';
import { decodeJoinToken, type JoinToken } from '../p2p/join-token.ts';
import { type DataFolder, openNodeFolder } from '../storage/data-folder.ts';
import { withRepair } from '../storage/repair-advice.ts';
import { COPIED_FILE } from './copied-folder.ts';
import { type SignedSuccession, successionText } from './succession.ts';

/**
 * The contents of `rejoin.json`. A rejoin gives a new id to a node whose log can no longer be trusted. The decision is
 * written to this file first, and the file is removed once the cluster has accepted the node. Every step in between can
 * be repeated, so that no crash leaves the old id with an empty log, which could vote a second time.
 */
const rejoiningSchema = z.strictObject({
  token: z.string(),
  /** The new key, as in `node.key`. */
  nodeKey: z.string(),
  /** Null if the old key cannot sign the succession, or is that of a copy. The old member then stays. */
  succession: z.strictObject({ former: z.string().transform((id) => id as NodeId), proof: z.string() }).nullable(),
  /** The folder inside the data folder for the old files. */
  aside: z.string(),
});
type Rejoining = z.infer<typeof rejoiningSchema>;

export interface PreparedRejoin {
  /** The member that is removed. Null if its key cannot be read, or if the folder is a copy. */
  readonly former: NodeId | null;
  /** Whether the folder was a copy. The original may still run, so only the operator may remove that member. */
  readonly isCopy: boolean;
  readonly nodeId: NodeId;
  /** The folder with the old files. */
  readonly aside: string;
}

/** The files of the data folder that a new node must not use. */
const SET_ASIDE = ['log', 'state', 'introduction.json', 'removed.json', 'wrong-state.json', COPIED_FILE] as const;

/**
 * Prepares the folder of a stopped node, so that it starts as a new node of the same cluster. Only its copies of
 * cached results are deleted.
 * @throws Rejection `notFound`, `conflict`, `forbidden`, `wrongCluster`, `invalidRequest`, `tokenExpired`
 */
export async function prepareRejoin(
  dataDir: string,
  tokenText: string,
  accepted: 'sameCluster' | 'anyCluster' = 'sameCluster',
): Promise<PreparedRejoin> {
  const token = decodeJoinToken(tokenText);
  if (token.expiresAt <= Date.now()) throw new Rejection('tokenExpired', 'the join token has expired');
  const { folder } = await openNodeFolder(dataDir);
  try {
    if (accepted === 'sameCluster') await expectSameCluster(folder, token);
    const before = await readRejoining(folder);
    const rejoining = before === null ? await decide(folder, token) : await decideAgain(folder, before, token);
    const text = tokenText.trim();
    await folder.writeSecret('rejoin.json', JSON.stringify({ ...rejoining, token: text } satisfies Rejoining));
    await finishRejoin(folder);
    const nodeId = nodeIdOf(decodeNodeKey(Buffer.from(rejoining.nodeKey, 'base64url')));
    const aside = join(dataDir, rejoining.aside);
    const isCopy = existsSync(join(aside, COPIED_FILE));
    return { former: rejoining.succession?.former ?? null, isCopy, nodeId, aside };
  } finally {
    await folder.close();
  }
}

type Decision = Omit<Rejoining, 'token'>;

async function decide(folder: DataFolder, { clusterId }: JoinToken): Promise<Decision> {
  const former = (await folder.readSecret(COPIED_FILE)) === null ? await readFormerKey(folder) : null;
  const key = await createNodeKey();
  return {
    nodeKey: Buffer.from(encodeNodeKey(key)).toString('base64url'),
    succession: former === null ? null : await signSuccession(former, clusterId, nodeIdOf(key)),
    aside: await freeName(folder.path),
  };
}

/**
 * Prepares a rejoin again after the first token did not work. The old key may have been moved already, but its
 * signature is still valid.
 */
async function decideAgain(folder: DataFolder, before: Rejoining, { clusterId }: JoinToken): Promise<Decision> {
  await finishRejoin(folder);
  const isSameCluster = decodeJoinToken(before.token).clusterId === clusterId;
  return { ...before, succession: isSameCluster ? before.succession : null };
}

export interface PendingRejoin {
  readonly token: JoinToken;
  readonly succession: SignedSuccession | null;
}

/**
 * Returns the token and the signed succession with which the node must join at its start, or null if no rejoin is
 * pending. Completes a preparation that a crash interrupted.
 */
export async function pendingRejoin(folder: DataFolder): Promise<PendingRejoin | null> {
  const rejoining = await readRejoining(folder);
  if (rejoining === null) return null;
  await finishRejoin(folder);
  return { token: decodeJoinToken(rejoining.token), succession: rejoining.succession };
}

/**
 * Carries out the decision in `rejoin.json`. The new key is written last, so once it exists everything is done, unless
 * the token now belongs to another cluster.
 */
async function finishRejoin(folder: DataFolder): Promise<void> {
  const rejoining = await readRejoining(folder);
  if (rejoining === null) return;
  const { clusterId } = decodeJoinToken(rejoining.token);
  if ((await folder.readSecret('node.key')) === rejoining.nodeKey) {
    if (folder.format.clusterId !== clusterId) await folder.rebind(clusterId, null);
    return;
  }
  await setAside(folder, rejoining);
  await folder.rebind(clusterId, null);
  await folder.writeSecret('node.key', rejoining.nodeKey);
}

async function setAside({ path, parts }: DataFolder, rejoining: Rejoining): Promise<void> {
  try {
    const aside = join(path, rejoining.aside);
    await mkdir(aside, { recursive: true, mode: 0o700 });
    const present = new Set(await readdir(path));
    for (const name of SET_ASIDE) if (present.has(name)) await rename(join(path, name), join(aside, name));
    // Members that rejoin could otherwise outvote the results that have replaced theirs. These may be on another disk,
    // so they cannot be moved.
    await rm(parts.results, { recursive: true, force: true });
    if (existsSync(parts.blobs)) await syncFolder(parts.blobs);
    if (present.has('node.key')) await copyFile(join(path, 'node.key'), join(aside, 'node.key'));
    await syncFolder(aside);
    await syncFolder(path);
  } catch (error) {
    throw storageError(error, `moving the old log of ${path}`);
  }
}

/**
 * Checks that the token has the folder's cluster id or its key. A recovered cluster has another id and the same key,
 * and after a rotation it is the other way round.
 */
async function expectSameCluster(folder: DataFolder, token: JoinToken): Promise<void> {
  if (folder.format.clusterId === token.clusterId) return;
  const key = await folder.readSecret('cluster.key');
  if (key !== null && Buffer.from(key, 'base64url').equals(token.key)) return;
  const next = 'add --force if this cluster was recovered and has rotated its key';
  throw new Rejection('wrongCluster', `the join token has another cluster ID and key than the data folder: ${next}`);
}

async function readFormerKey(folder: DataFolder): Promise<PrivateKey | null> {
  const text = await folder.readSecret('node.key');
  if (text === null) return null;
  try {
    return decodeNodeKey(Buffer.from(text.trim(), 'base64url'));
  } catch {
    // A damaged key cannot sign the succession, so the node rejoins without one.
    return null;
  }
}

async function signSuccession(formerKey: PrivateKey, clusterId: string, successor: NodeId): Promise<SignedSuccession> {
  const former = nodeIdOf(formerKey);
  return { former, proof: await signAs(formerKey, successionText(clusterId, former, successor)) };
}

/**
 * Reads `rejoin.json`, or returns null if no rejoin is pending.
 * @throws Fault `corrupt`
 */
export async function readRejoining(folder: Pick<DataFolder, 'readSecret'>): Promise<Rejoining | null> {
  const text = await folder.readSecret('rejoin.json');
  if (text === null) return null;
  try {
    return rejoiningSchema.parse(JSON.parse(text));
  } catch (error) {
    throw withRepair(new Fault('corrupt', 'rejoin.json cannot be read', { cause: error }), 'replace');
  }
}

async function freeName(dataDir: string): Promise<string> {
  const names = new Set(await readdir(dataDir));
  for (let number = 1; ; number += 1) if (!names.has(`aside-${number}`)) return `aside-${number}`;
}
