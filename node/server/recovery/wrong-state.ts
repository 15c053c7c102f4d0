import type { Logger } from 'pino';
import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import type { DataFolder } from '../storage/data-folder.ts';

const NOTE = 'wrong-state.json';

/** How the state of a node differs from that of the majority. */
const wrongState = z.object({
  /** The log index at which the members compared their states. */
  index: z.number(),
  /** The tables whose records differ. */
  tables: z.array(z.string()).readonly(),
});
export type WrongState = z.output<typeof wrongState>;

/** @throws Rejection `stateDiffers` when an earlier run found that the state in the folder is wrong */
export async function expectNotWrong(folder: DataFolder): Promise<void> {
  const wrong = await readWrongState(folder);
  if (wrong !== null) throw stateDiffers(folder.path, wrong);
}

/**
 * Returns how an earlier run found the state in the folder to differ from that of the majority, or null if no
 * difference is known.
 */
export async function readWrongState(folder: DataFolder): Promise<WrongState | 'unknown' | null> {
  const note = await folder.readSecret(NOTE);
  return note === null ? null : (wrongState.safeParse(parseJsonOrNull(note)).data ?? 'unknown');
}

/**
 * Stops a node with a wrong state, and leaves a file in the data folder so that the next start fails immediately.
 * @throws Rejection always
 */
export async function stopWithWrongState(
  { folder, logger }: { readonly folder: DataFolder; readonly logger: Logger },
  wrong: WrongState,
  stop: () => Promise<void>,
): Promise<never> {
  logger.error({ folder: folder.path, ...wrong }, 'the state of this node is wrong: stopping it and its jobs');
  await folder.writeSecret(NOTE, `${JSON.stringify(wrong)}\n`);
  await stop();
  throw stateDiffers(folder.path, wrong);
}

/** Returns the end of a sentence that begins with "the state". */
export function differenceText(wrong: WrongState | 'unknown'): string {
  const where = wrong === 'unknown' ? '' : ` in ${tablesText(wrong.tables)} at log index ${wrong.index}`;
  return `differs from that of the majority of the members${where}`;
}

function stateDiffers(path: string, wrong: WrongState | 'unknown'): Rejection {
  return new Rejection(
    'stateDiffers',
    `the state in ${path} ${differenceText(wrong)}, so this node must not use it; \`quorate rejoin\` moves it away, so that the node can fetch the state from the others`,
  );
}

export function tablesText(tables: readonly string[]): string {
  return `the ${tables.length === 1 ? 'table' : 'tables'} ${tables.join(', ')}`;
}
