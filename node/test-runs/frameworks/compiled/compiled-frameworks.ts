import type { Detect } from '../common/framework.ts';
import { detectGo } from './go.ts';
import { detectGoogleTest } from './googletest.ts';
import { detectGradle } from './gradle.ts';
import { detectMaven } from './maven.ts';
import { detectNextest } from './nextest.ts';

/** The frameworks whose tests are compiled, by their names for `--framework`. */
export const COMPILED: Readonly<Record<string, Detect>> = {
  go: detectGo,
  maven: detectMaven,
  gradle: detectGradle,
  nextest: detectNextest,
  gtest: detectGoogleTest,
};
