import type { Detect } from '../framework.ts';
import { detectGo } from './go.ts';

/** The frameworks whose tests are compiled, by their names for `--framework`. */
export const COMPILED: Readonly<Record<string, Detect>> = {
  go: detectGo,
};
