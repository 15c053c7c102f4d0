import { statSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { readTextOrEmpty } from '../../../../node/platform/fs/files.ts';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import type { WorkerSettings } from '../settings/settings.ts';

// From version 11, pnpm checks the dependencies before it runs a script, and installs them if they are outdated. Its
// record of them has absolute paths, so every copy of a workspace looks outdated. The copy needs no check if the
// original would pass it.

export const SKIP_PNPM_CHECK = 'export pnpm_config_verify_deps_before_run=false';

const STATE_FILE = 'node_modules/.pnpm-workspace-state-v1.json';
const stateSchema = z.object({ lastValidatedTimestamp: z.number(), projects: z.record(z.string(), z.unknown()) });

/**
 * Returns whether pnpm has installed or checked the dependencies since the last change of what defines them.
 * @param folders the command's folder and those above it
 */
export function hasCurrentPnpmModules(folders: readonly string[], { prepare }: WorkerSettings): boolean {
  if (prepare !== undefined && /\bpnpm (?:i|install)\b/.test(prepare.script)) return true;
  for (const folder of folders) {
    const state = stateSchema.safeParse(parseJsonOrNull(readTextOrEmpty(join(folder, STATE_FILE)))).data;
    if (state === undefined) continue;
    const manifests = [folder, ...Object.keys(state.projects)].map((project) => join(project, 'package.json'));
    return [...manifests, join(folder, 'pnpm-lock.yaml'), join(folder, 'pnpm-workspace.yaml')].every(
      (path) => (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0) < state.lastValidatedTimestamp + 1,
    );
  }
  return false;
}
