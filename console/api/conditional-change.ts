import { ApiError } from '../../src/client/http/client-error.ts';

/** The query of a request that changes settings. */
export type ChangeCondition = { readonly ifIndex?: number };

/**
 * Makes a change only if the object still has this index. A cluster whose level is too low cannot check that, so the
 * caller must have compared the settings just before.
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
