import { createHash, randomBytes } from 'node:crypto';
import type { Logger } from 'pino';
import {
  makeWorkerCredential,
  parseWorkerCredential,
  type WorkerCredential,
} from '../../../src/access/worker-credential.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { withPlace } from '../protocol/places.ts';
import { type ConnectedWorker, connectWorker } from './connect-worker.ts';
import { admit } from './link/admit.ts';
import type { MemberAddresses } from './link/member-addresses.ts';
import type { WorkerLifetime } from './remote-reports.ts';
import type { WorkerFolder } from './worker-folder.ts';

export interface WorkerJoinDependencies {
  readonly addresses: MemberAddresses;
  readonly folder: Pick<WorkerFolder, 'found' | 'place' | 'store' | 'forget'>;
  readonly logger: Logger;
}

export interface JoinOptions extends WorkerLifetime {
  /** The token of a pool, or null if only the stored credential can be used. */
  readonly poolToken: string | null;
  readonly name: string;
  readonly unreachableMs: number;
  readonly apiPort: number;
  readonly signal: AbortSignal;
}

/** A credential, with its places as in `PLACES_HEADER`. */
interface Identity {
  readonly credential: WorkerCredential;
  readonly places: readonly string[];
}

export interface JoinedWorker extends ConnectedWorker {
  readonly credential: WorkerCredential;
}

/**
 * Connects as the worker that the folder names, or else as a new one.
 * @throws as `admit` and `connectWorker`; Rejection `unauthenticated` without any credential
 */
export async function joinCluster(dependencies: WorkerJoinDependencies, options: JoinOptions): Promise<JoinedWorker> {
  const { folder, logger } = dependencies;
  const { found } = folder;
  const credential = parseWorkerCredential(found?.token ?? '');
  if (found === null || credential === null) return joinAsNew(dependencies, options);
  const { poolToken, apiPort } = options;
  // The place is stored before the cluster learns it, so that this folder knows it after a crash.
  const places = withPlace(found.places, folder.place);
  if (apiPort !== found.apiPort || places !== found.places) await folder.store({ ...found, apiPort, places });
  const stored = { credential, places };
  if (poolToken !== null && found.admittedWith === null) return joinAs(stored, dependencies, options);
  const joined = await connectAs(stored, dependencies, options).catch((error: unknown) => {
    if (!(error instanceof Rejection) || poolToken === null) throw error;
    logger.info({ reason: error.message }, 'the stored credential cannot be used; joining as a new worker');
    return null;
  });
  // A credential that has ended is never admitted again, because it may have been stolen.
  if (joined === null) return joinAsNew(dependencies, options);
  if (places.length > 1) await folder.store({ ...found, apiPort, places: [folder.place] });
  if (poolToken === null || hashOf(poolToken) === found.admittedWith) return joined;
  // The pool token has changed, so the worker is admitted again. The cluster accepts the new token only if it has
  // replaced the earlier one.
  joined.session.close();
  return joinAs({ credential, places: [folder.place] }, dependencies, options).catch((error: unknown) => {
    // A machine that was cloned from another machine's disk image has a token of its own, so it joins as a new worker.
    if (!(error instanceof Rejection) || error.code !== 'conflict' || places.length === 1) throw error;
    logger.info({ reason: error.message }, 'the stored credential cannot be used; joining as a new worker');
    return joinAsNew(dependencies, options);
  });
}

function joinAsNew(dependencies: WorkerJoinDependencies, options: JoinOptions): Promise<JoinedWorker> {
  const identity = { credential: makeWorkerCredential(randomBytes(32)), places: [dependencies.folder.place] };
  return joinAs(identity, dependencies, options);
}

/**
 * Has a credential admitted, and connects with it. The credential is stored first, so that a crash does not use up a
 * pool's token.
 */
async function joinAs(
  identity: Identity,
  dependencies: WorkerJoinDependencies,
  options: JoinOptions,
): Promise<JoinedWorker> {
  const { folder, logger } = dependencies;
  const { poolToken, apiPort } = options;
  const { credential, places } = identity;
  const { id, token } = credential;
  if (poolToken === null)
    throw new Rejection('unauthenticated', 'a new worker needs the token of a pool: --token or QUORATE_TOKEN');
  if (folder.found?.token !== token) await folder.store({ token, apiPort, places, admittedWith: null });
  const pool = await admit(dependencies, { ...options, poolToken, credential });
  logger.info({ id, pool }, 'the worker is admitted');
  await folder.store({ token, apiPort, places, admittedWith: hashOf(poolToken) });
  return connectAs(identity, dependencies, options);
}

async function connectAs(
  { credential, places }: Identity,
  dependencies: WorkerJoinDependencies,
  { signal, unreachableMs, remainingMs, maxJobs }: JoinOptions,
): Promise<JoinedWorker> {
  const options = { token: credential.token, places, unreachableMs, remainingMs, maxJobs };
  return { ...(await connectWorker(dependencies, options, signal)), credential };
}

function hashOf(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}
