import { ApiError } from '../../src/client/http/client-error.ts';

/** The query of a request that changes settings. */
export type Condition = { readonly ifIndex?: number };

/**
 * Makes a change only if the object still has this index. A cluster whose level is too low cannot check that, so the
 * caller must have compared the settings just before.
 * @param index null: the object has no settings
 */
export async function changeIfCurrent<Result>(
  index: number | null,
  change: (condition: Condition) => Promise<Result>,
): Promise<Result> {
  try {
    return await change({ ifIndex: index ?? 0 });
  } catch (error) {
    if (error instanceof ApiError && error.code === 'needsUpgrade') return change({});
    throw error;
  }
}

export function isStaleChange(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'conflict' && error.problem.field === 'ifIndex';
}
