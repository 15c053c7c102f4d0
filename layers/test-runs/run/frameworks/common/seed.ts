import { randomInt } from 'node:crypto';

/** Every framework accepts seeds below this number. */
const SEEDS = 2 ** 16;

/**
 * Returns the seed with which all batches of a run shuffle their tests, unless the user has chosen one. A retry in
 * another order would hide a failure that shuffling has found.
 */
export function newSeed(): number {
  return randomInt(1, SEEDS);
}
