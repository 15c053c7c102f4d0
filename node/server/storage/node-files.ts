import { join } from 'node:path';
import { z } from 'zod';
import { Fault } from '../../../src/base/errors.ts';
import { readIfPresent } from '../../platform/fs/files.ts';
import { parseWithChecksum } from '../../platform/fs/json-checksum.ts';
import { storageError } from '../../platform/fs/storage-error.ts';

/** The file with the `NodeFile`. Like the other small files here, the command line reads it while the node runs. */
export const NODE_FILE = 'node.json';
/** The settings of the last start, in the format of a configuration file. */
export const SETTINGS_FILE = 'settings.json';
/** The settings that were in effect before those in `SETTINGS_FILE`, in the same format. */
export const PREVIOUS_SETTINGS_FILE = 'previous-settings.json';

/**
 * The files in a data folder that only their owner may read.
 * - `cluster.key`: the pre-shared key of the cluster's network.
 * - `other-keys.json`: the cluster's other keys, after a rotation or a restore.
 * - `introduction.json`: the members that accepted this node.
 * - `removed.json`: this node was removed from its cluster permanently.
 * - `wrong-state.json`: this node's state differs from that of the majority.
 * - `copied.json`: a member has refused this folder as a copy.
 * - `rejoin.json`: how this node joins again at its next start.
 */
export type SecretName =
  | 'node.key'
  | 'cluster.key'
  | 'other-keys.json'
  | 'admin.token'
  | 'join.token'
  | 'introduction.json'
  | 'removed.json'
  | 'wrong-state.json'
  | 'copied.json'
  | 'rejoin.json'
  | typeof SETTINGS_FILE
  | typeof PREVIOUS_SETTINGS_FILE;

/** The addresses and process ids of a node, which it writes to `node.json` in its data folder at each start. */
export interface NodeFile {
  readonly nodeId: string;
  readonly http: string;
  readonly p2p: string;
  readonly grpc: string | null;
  readonly pids: { readonly node: number; readonly runner: number | null };
}

const nodeFileSchema = z.object({
  nodeId: z.string(),
  http: z.string(),
  p2p: z.string(),
  grpc: z.string().nullable(),
  pids: z.object({ node: z.int(), runner: z.int().nullable() }),
});

/**
 * Reads `node.json`, or returns null when there is none.
 * @throws Fault `corrupt`, `diskFailed`
 */
export async function readNodeFile(folder: string): Promise<NodeFile | null> {
  const path = join(folder, NODE_FILE);
  const text = await read(path);
  if (text === null) return null;
  try {
    return nodeFileSchema.parse(parseWithChecksum(text));
  } catch (error) {
    throw new Fault('corrupt', `${path} cannot be read`, { cause: error });
  }
}

/**
 * Reads a private file of a data folder, or returns null when there is none.
 * @throws Fault `diskFailed`
 */
export async function readSecret(folder: string, name: SecretName): Promise<string | null> {
  return read(join(folder, name));
}

async function read(path: string): Promise<string | null> {
  try {
    return (await readIfPresent(path))?.toString() ?? null;
  } catch (error) {
    throw storageError(error, `reading ${path}`);
  }
}
