import { existsSync } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { readIfPresent, removeTemporaryFiles, syncFolder, writeDurably } from '../../platform/fs/files.ts';
import { jsonWithChecksum, parseWithChecksum } from '../../platform/fs/json-checksum.ts';
import { type FolderLock, lockFolder } from '../../platform/fs/lock-folder.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { NODE_FILE, type NodeFile, readNodeFile, readSecret, type SecretName } from './node-files.ts';
import { withRepair } from './repair-advice.ts';

/**
 * The format version of the whole data folder is the highest level of a cluster (cluster-level.ts) whose data it may
 * hold. Programs refuse folders of a higher version than theirs.
 */
export const FORMAT_VERSION = LATEST_LEVEL;
/** The version of a new folder, which every program can open until the cluster has a higher level. */
const FIRST_VERSION = 1;
const FORMAT_FILE = 'format.json';
/**
 * The name of the folder in which a restore builds a data folder inside a volume. While it exists, the rest of the
 * volume is incomplete.
 */
export const RESTORING_FOLDER = '.restoring';

export interface FolderFormat {
  readonly version: number;
  readonly clusterId: string | null;
  /** The node that has created its log here, or null. If it is set and there is no log, the log was lost. */
  readonly nodeId: string | null;
}

/** The data folder of one node, locked by this process until it is closed. */
export interface DataFolder {
  readonly path: string;
  readonly format: FolderFormat;
  /** The folder of each component. */
  readonly parts: Readonly<Record<'log' | 'state' | 'blobs' | 'results' | 'inputs' | 'runner', string>>;
  /**
   * Records the node that owns the folder.
   * @throws Rejection `conflict` when the folder is another node's
   */
  bindNode(nodeId: string): Promise<void>;
  /**
   * Records the cluster that the folder belongs to.
   * @throws Rejection `wrongCluster` when the folder belongs to another cluster
   */
  bindCluster(clusterId: string): Promise<void>;
  /**
   * Raises the folder's format version to this level, durably and permanently. Programs that do not support the level
   * refuse the folder from now on.
   * @returns false if this program does not support the level either
   */
  prepareLevel(level: number): Promise<boolean>;
  /** Assigns the folder to another cluster after a recovery, or to a new node (`nodeId` null) that joins again. */
  rebind(clusterId: string, nodeId: string | null): Promise<void>;
  writeNodeFile(file: NodeFile): Promise<void>;
  readNodeFile(): Promise<NodeFile | null>;
  writeSecret(name: SecretName, text: string): Promise<void>;
  readSecret(name: SecretName): Promise<string | null>;
  /** Removes the file durably: it does not reappear after a power failure. */
  removeSecret(name: SecretName): Promise<void>;
  close(): Promise<void>;
}

/**
 * Opens the existing folder of a node, and never creates one.
 * @throws as `openDataFolder`; Rejection `notFound`, `forbidden` when it is another user's
 */
export async function openNodeFolder(
  path: string,
): Promise<{ readonly folder: DataFolder; readonly clusterId: string }> {
  if ((await withFolderInError(path, () => readIfPresent(join(path, FORMAT_FILE)))) === null) throw noNode(path);
  await expectOwnUser(path);
  const folder = await openDataFolder(path);
  const { clusterId } = folder.format;
  if (clusterId !== null) return { folder, clusterId };
  await folder.close();
  throw noNode(path);
}

/**
 * Checks that this process runs as the node's user. The node could not open files that another user, such as root,
 * creates in its folder.
 */
async function expectOwnUser(path: string): Promise<void> {
  const { uid } = await withFolderInError(path, () => stat(join(path, FORMAT_FILE)));
  const own = process.getuid?.() ?? uid;
  if (uid === own) return;
  const way = `run the command as that user: sudo -u '#${uid}' quorate …`;
  throw new Rejection('forbidden', `the node of ${path} runs as user ${uid}, but the current user is ${own}; ${way}`);
}

function noNode(path: string): Rejection {
  return new Rejection('notFound', `${path} is not the data folder of a node of a cluster`);
}

/**
 * Opens a data folder, or creates one that only its owner can read.
 * @throws Rejection `conflict` when another node or a restore uses it, `wrongVersion` when a newer program wrote it;
 *   Fault `corrupt`, `diskFull`, `diskFailed`
 */
export async function openDataFolder(path: string): Promise<DataFolder> {
  if (existsSync(join(path, RESTORING_FOLDER)))
    throw new Rejection('conflict', `a restore into ${path} has not finished: wait for it, or run it again`);
  const lock = await withFolderInError(path, () => lockFolder(path, 'node'));
  try {
    await withFolderInError(path, () => removeTemporaryFiles(path));
    return await withFolderInError(path, async () => createDataFolder(path, lock, await readFormat(path)));
  } catch (error) {
    await lock.close();
    throw error;
  }
}

async function withFolderInError<Result>(path: string, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw storageError(error, `the data folder ${path}`);
  }
}

const versionSchema = z.object({ version: z.int().positive() });
const formatSchema = versionSchema.extend({
  clusterId: z.string().nullable(),
  nodeId: z.string().nullable(),
});

async function readFormat(path: string): Promise<FolderFormat> {
  const stored = await readStoredFormat(path);
  if (stored !== null) return stored;
  const format: FolderFormat = { version: FIRST_VERSION, clusterId: null, nodeId: null };
  await writeFormat(path, format);
  return format;
}

/**
 * Reads the format of a folder without taking its lock, or returns null for a new folder.
 * @throws Rejection `wrongVersion`; Fault `corrupt`; a system error
 */
export async function readStoredFormat(path: string): Promise<FolderFormat | null> {
  const file = join(path, FORMAT_FILE);
  const text = await readIfPresent(file);
  if (text === null) return null;
  const json = parseFormat(file, text.toString());
  const known = versionSchema.safeParse(json);
  if (known.success && known.data.version > FORMAT_VERSION) {
    const newer = `has format ${known.data.version}; this program supports up to ${FORMAT_VERSION}`;
    throw new Rejection('wrongVersion', `the data folder ${path} ${newer}: use a newer version of quorate`);
  }
  const format = formatSchema.safeParse(json);
  if (!format.success) throw unreadableFormat(file, format.error);
  return format.data;
}

function parseFormat(file: string, text: string): unknown {
  try {
    return parseWithChecksum(text);
  } catch (error) {
    throw unreadableFormat(file, error);
  }
}

/** Returns a fault that advises replacing the folder, because `quorate rejoin` needs this file too. */
function unreadableFormat(file: string, cause: unknown): Fault {
  return withRepair(new Fault('corrupt', `${file} cannot be read`, { cause }), 'replace');
}

function writeFormat(path: string, format: FolderFormat): Promise<void> {
  return writeDurably(join(path, FORMAT_FILE), `${jsonWithChecksum(format)}\n`, 0o600);
}

function createDataFolder(path: string, lock: FolderLock, read: FolderFormat): DataFolder {
  let format = read;

  async function change(bound: Partial<FolderFormat>): Promise<void> {
    const next = { ...format, ...bound };
    await withFolderInError(path, () => writeFormat(path, next));
    format = next;
  }

  return {
    path,
    get format() {
      return format;
    },
    parts: {
      log: join(path, 'log'),
      state: join(path, 'state'),
      blobs: join(path, 'blobs'),
      results: join(path, 'blobs', 'results'),
      inputs: join(path, 'inputs'),
      runner: join(path, 'runner'),
    },
    async bindNode(nodeId) {
      if (format.nodeId === nodeId) return;
      if (format.nodeId !== null) {
        throw new Rejection('conflict', `the data folder ${path} belongs to node ${format.nodeId}, not to ${nodeId}`);
      }
      await change({ nodeId });
    },
    async bindCluster(clusterId) {
      if (format.clusterId === clusterId) return;
      if (format.clusterId !== null) {
        throw new Rejection(
          'wrongCluster',
          `the data folder ${path} belongs to cluster ${format.clusterId}, not to ${clusterId}: use another folder`,
        );
      }
      await change({ clusterId });
    },
    async prepareLevel(level) {
      if (level > FORMAT_VERSION) return false;
      if (level > format.version) await change({ version: level });
      return true;
    },
    rebind: (clusterId, nodeId) => change({ clusterId, nodeId }),
    writeNodeFile: (file) =>
      withFolderInError(path, () => writeDurably(join(path, NODE_FILE), `${jsonWithChecksum(file, 2)}\n`, 0o600)),
    readNodeFile: () => readNodeFile(path),
    writeSecret: (name, text) => withFolderInError(path, () => writeDurably(join(path, name), text, 0o600)),
    readSecret: (name) => readSecret(path, name),
    removeSecret: (name) =>
      withFolderInError(path, async () => {
        await rm(join(path, name), { force: true });
        await syncFolder(path);
      }),
    close: () => lock.close(),
  };
}
