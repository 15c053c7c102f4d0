import { accessSync, constants, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorCode, errorMessage, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { decodeNodeKey, nodeIdOf } from '../../platform/libp2p/identity.ts';
import { readKeys, readRejoining } from '../../server/maintenance.ts';
import { type DataFolder, type FolderFormat, readSecret, readStoredFormat } from '../../server/storage/index.ts';
import { readStoredWorker } from '../../worker/remote/index.ts';
import { asRoot, withAlternatives, type Finding, problemFinding, repair, shellWord } from '../report/finding.ts';

const DATABASES = ['lock', 'log', 'state'];
const FILES = ['format.json', 'node.key', 'cluster.key', 'other-keys.json', 'worker.json'];
const RESTORE = repair('restore a backup, but only if no other member is left', 'quorate restore TARGET --data FOLDER');

export function secretFilesOf(dataDir: string): Pick<DataFolder, 'readSecret'> {
  return { readSecret: (name) => readSecret(dataDir, name) };
}

/** Reads the small files of a data folder as a start does, but takes no lock and opens no database. */
export async function checkStoredData(dataDir: string, start: string): Promise<readonly Finding[]> {
  const closed = [...FILES, ...DATABASES].map((name) => join(dataDir, name)).filter(isClosed);
  if (closed.length > 0) {
    const command = `chown -R ${process.getuid?.()}:${process.getgid?.()} ${closed.map(shellWord).join(' ')}`;
    const detail = `this user may not open all of ${closed.join(', ')}, as after a start by root`;
    return [problemFinding('data', detail, repair('return them to this user', asRoot(command)))];
  }
  return await (start === 'quorate worker' ? checkWorkerData(dataDir) : checkNodeData(dataDir));
}

/**
 * Returns whether this user may not read the file, or may not use all of the folder. Only EACCES counts, because a
 * running node may remove parts of the folder meanwhile.
 */
function isClosed(path: string): boolean {
  try {
    const isFolder = statSync(path).isDirectory();
    accessSync(path, constants.R_OK | (isFolder ? constants.W_OK : 0));
    return isFolder && readdirSync(path).some((name) => isClosed(join(path, name)));
  } catch (error) {
    return errorCode(error) === 'EACCES';
  }
}

async function checkWorkerData(dataDir: string): Promise<readonly Finding[]> {
  if (existsSync(join(dataDir, 'node.key'))) {
    const remedy = repair('give the worker a folder of its own', 'quorate worker … --data FOLDER');
    return [problemFinding('data', `${dataDir} is the data folder of a node`, remedy)];
  }
  const remedy = repair('start as a new worker', `rm ${shellWord(join(dataDir, 'worker.json'))}`);
  return await readStoredWorker(dataDir).then(
    () => [],
    (error: unknown) => [problemFinding('data', errorMessage(error), remedy)],
  );
}

async function checkNodeData(dataDir: string): Promise<readonly Finding[]> {
  let format: FolderFormat | null;
  try {
    format = await readStoredFormat(dataDir);
    // The next start completes a folder that is new or is about to rejoin.
    if ((await readRejoining(secretFilesOf(dataDir))) !== null || format === null) return [];
  } catch (error) {
    const remedy =
      error instanceof Rejection
        ? repair('install the newer version that wrote it', 'apt-get install ./PACKAGE')
        : withAlternatives(repair('join with a new folder', 'quorate up … --data FOLDER --join TOKEN'), RESTORE);
    return [problemFinding('data', errorMessage(error), remedy)];
  }
  const reason = await whyRejoin(dataDir, format).catch(errorMessage);
  if (reason === null) return [];
  const rejoin = `quorate rejoin --data ${shellWord(dataDir)} --join TOKEN`;
  return [problemFinding('data', reason, withAlternatives(repair('let it join again', rejoin), RESTORE))];
}

/**
 * Returns why the node has to join again, or null if its data folder is intact.
 * @throws Fault `corrupt`, `diskFailed`
 */
async function whyRejoin(dataDir: string, { clusterId, nodeId }: FolderFormat): Promise<string | null> {
  const has = (name: string): boolean => existsSync(join(dataDir, name));
  if (has('removed.json')) return 'this node was removed from its cluster';
  if (has('copied.json')) return 'a member has refused this data folder as a copy or an old disk image';
  if (has('wrong-state.json')) return "this node's state differs from that of the majority";
  if (clusterId !== null) await readKeys(secretFilesOf(dataDir));
  const self = await storedNodeId(dataDir);
  if (nodeId === null) return null;
  if (self !== nodeId) return `the key of node ${nodeId} is missing from node.key`;
  return has('log/entries') ? null : 'the log is missing';
}

/**
 * Returns the node id that belongs to the folder's key, or null if it has no key yet.
 * @throws if the key cannot be read
 */
export async function storedNodeId(dataDir: string): Promise<NodeId | null> {
  const key = await readSecret(dataDir, 'node.key');
  return key === null ? null : nodeIdOf(decodeNodeKey(Buffer.from(key.trim(), 'base64url')));
}
