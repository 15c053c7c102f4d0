import type { Logger } from 'pino';
import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { nodeId } from '../../platform/messages/declarations.ts';
import { copyKindSchema } from '../p2p/log-position.ts';
import type { DataFolder } from '../storage/data-folder.ts';

/** The name of the marker file that `stopAsCopy` leaves in the data folder. */
export const COPIED_FILE = 'copied.json';

/** The record that the member `witness` has refused this node, because its data folder is a copy. */
const copyRefusal = z.object({ witness: nodeId, kind: copyKindSchema });
export type CopyRefusal = z.output<typeof copyRefusal>;

/** @throws Rejection `conflict` when an earlier run was refused as a copy */
export async function expectNotCopied(folder: DataFolder): Promise<void> {
  const note = await folder.readSecret(COPIED_FILE);
  if (note !== null) throw folderIsCopy(folder.path, copyRefusal.safeParse(parseJsonOrNull(note)).data ?? null);
}

/**
 * Stops a node whose data folder is a copy, and leaves a marker file there. Without the file, a later start could
 * succeed while the original node, or the member that detected the copy, is down.
 * @throws Rejection always
 */
export async function stopAsCopy(
  { folder, logger }: { readonly folder: DataFolder; readonly logger: Logger },
  refusal: CopyRefusal,
  stop: () => Promise<void>,
): Promise<never> {
  logger.error({ folder: folder.path, ...refusal }, 'the data folder of this node is a copy: stopping it');
  await folder.writeSecret(COPIED_FILE, `${JSON.stringify(refusal)}\n`);
  await stop();
  throw folderIsCopy(folder.path, refusal);
}

function folderIsCopy(path: string, refusal: CopyRefusal | null): Rejection {
  const repair = `to join as a new member, run \`quorate rejoin --data ${path} --join TOKEN\` with a token from \`quorate cluster add\``;
  return new Rejection('conflict', `the data folder ${path} ${describeCopy(refusal)}; ${repair}`);
}

function describeCopy(refusal: CopyRefusal | null): string {
  if (refusal === null) return "is a copy of a member's data folder";
  return refusal.kind === 'twin'
    ? `is a copy: the member ${refusal.witness} was connected to another process with the same id`
    : `is an old copy, or was restored from a disk image: the member ${refusal.witness} has seen a later vote or log of this node`;
}
