import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { DataFolder } from '../storage/data-folder.ts';

const NOTE = 'removed.json';
/**
 * How long the node keeps running after its removal, so that other members learn that the removal is committed and
 * pending requests are answered.
 */
const LINGER_MS = 1_500;

/** @throws Rejection `memberRemoved` when an earlier run found that this node was removed */
export async function expectNotRemoved(folder: DataFolder): Promise<void> {
  if ((await folder.readSecret(NOTE)) !== null) throw memberRemoved(folder.path);
}

/**
 * Stops a removed node, and leaves a file in the data folder so that the next start fails immediately. @throws
 * Rejection always
 */
export async function leaveCluster(
  { folder, logger }: { readonly folder: DataFolder; readonly logger: Logger },
  stop: () => Promise<void>,
): Promise<never> {
  logger.error({ folder: folder.path }, 'this node was removed from the cluster: stopping it and its jobs');
  await folder.writeSecret(NOTE, '{}\n');
  await sleep(LINGER_MS);
  await stop();
  throw memberRemoved(folder.path);
}

function memberRemoved(path: string): Rejection {
  return new Rejection(
    'memberRemoved',
    `this node was removed from its cluster, and the id in its data folder ${path} cannot be used again`,
  );
}
