import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rm, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { parseWorkerCredential } from '../../../src/access/worker-credential.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { readIfPresent, removeTemporaryFiles, writeDurably } from '../../platform/fs/files.ts';
import { jsonWithChecksum, parseWithChecksum } from '../../platform/fs/json-checksum.ts';
import { lockFolder } from '../../platform/fs/lock-folder.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { PLACE_DIGITS } from '../protocol/places.ts';

/** The file with the worker's credential, which only its owner can read. */
const WORKER_FILE = 'worker.json';
/**
 * A file that marks the data folder of a node. A worker refuses such a folder, because its jobs must not get near a
 * cluster key.
 */
const NODE_KEY_FILE = 'node.key';
const BOOT_ID = '/proc/sys/kernel/random/boot_id';

const storedWorker = z.object({
  /** The worker's own credential. */
  token: z.string().refine((token) => parseWorkerCredential(token) !== null),
  /** The SHA-256 of the pool's token with which the worker was admitted, or null until the admission is confirmed. */
  admittedWith: z.string().nullable(),
  /** The port at which the worker's jobs reach the API. */
  apiPort: z.int().min(0).max(65_535),
  /** The worker's places, as in `PLACES_HEADER`. Versions before 0.5 store none. */
  places: z.array(z.string()).readonly().default([]),
});

export type StoredWorker = z.output<typeof storedWorker>;

/** The data folder of a worker, locked until it is disposed. Its methods throw Fault `diskFull` and `diskFailed`. */
export interface WorkerFolder extends AsyncDisposable {
  /** What an earlier process has stored. */
  readonly found: StoredWorker | null;
  /** The place in which this process runs: a hash of the folder and the machine's boot. */
  readonly place: string;
  store(worker: StoredWorker): Promise<void>;
  /** Removes the stored credential, so that the next start is a new worker. */
  forget(): Promise<void>;
}

/**
 * Locks the data folder of a worker, and reads what an earlier process has stored.
 * @throws Rejection `conflict`; Fault `corrupt`, `diskFull`, `diskFailed`
 */
export async function openWorkerFolder(path: string): Promise<WorkerFolder> {
  const file = join(path, WORKER_FILE);
  const fail = (error: unknown): never => {
    throw storageError(error, `the data folder ${path}`);
  };
  if (existsSync(join(path, NODE_KEY_FILE)))
    throw new Rejection('conflict', `${path} is the data folder of a node: give the worker another one with --data`);
  const lock = await lockFolder(path, 'worker').catch(fail);
  try {
    await removeTemporaryFiles(path).catch(fail);
    return {
      found: storedIn(file, await readIfPresent(file).catch(fail)),
      place: await placeOf(path).catch(fail),
      store: (worker) => writeDurably(file, `${jsonWithChecksum(worker)}\n`, 0o600).catch(fail),
      forget: () => rm(file, { force: true }).catch(fail),
      [Symbol.asyncDispose]: () => lock.close(),
    };
  } catch (error) {
    await lock.close();
    throw error;
  }
}

/**
 * Returns the place of a folder (see `WorkerFolder.place`), which a rename does not change. On a system without a boot
 * id, the host name is used instead.
 */
async function placeOf(path: string): Promise<string> {
  const boot = await readFile(BOOT_ID, 'latin1').catch(hostname);
  const { dev, ino } = await stat(path, { bigint: true });
  return createHash('sha256').update(`${boot} ${dev} ${ino}`).digest('hex').slice(0, PLACE_DIGITS);
}

/**
 * Reads what a worker has stored, without locking the folder. Returns null for a new worker.
 * @throws Fault `corrupt`; a system error
 */
export async function readStoredWorker(path: string): Promise<StoredWorker | null> {
  const file = join(path, WORKER_FILE);
  return storedIn(file, await readIfPresent(file));
}

function storedIn(file: string, bytes: Buffer | null): StoredWorker | null {
  try {
    return bytes === null ? null : storedWorker.parse(parseWithChecksum(bytes.toString()));
  } catch {
    // The cause is left out, because it may quote the credential.
    throw new Fault('corrupt', `${file} cannot be read; remove it to start as a new worker`);
  }
}
