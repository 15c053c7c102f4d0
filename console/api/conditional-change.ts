import { ApiError } from '../../src/client/http/client-error.ts';

/** The query parameter that makes a change conditional: `ifIndex` is the log index that the settings must have. */
export type ChangeCondition = { readonly ifIndex?: number };

/**
 * Makes a change only if the object's settings still have the given index. A cluster whose level is too low cannot
 * check the index. The change is then repeated unconditionally, so the caller must have compared the settings just
 * before.
 * @param index The index of the settings that the caller has seen, or null if the object had none.
 */
export async function changeIfCurrent<Result>(
  index: number | null,
  change: (condition: ChangeCondition) => Promise<Result>,
): Promise<Result> {
  try {
    return await change({ ifIndex: index ?? 0 });
  } catch (error) {
    if (error instanceof ApiError && error.code === 'needsUpgrade') return change({});
    throw error;
  }
}

/** Returns whether a conditional change was refused because the object had changed in the meantime. */
export function isStaleChange(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'conflict' && error.problem.field === 'ifIndex';
}
