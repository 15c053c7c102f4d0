import { globSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { z } from 'zod';
import { readTextOrEmpty } from '../../../../node/platform/fs/files.ts';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { isWithin } from './copied-folders.ts';
import { entriesOrNone } from './ignored-files.ts';

// From version 11, pnpm checks the dependencies before it runs a script, and installs them if they are outdated. Its
// record of them has absolute paths, so every copy of a workspace looks outdated. The copy needs no check if the
// original would pass it.

export const SKIP_PNPM_CHECK =
  'export pnpm_config_verify_deps_before_run="${pnpm_config_verify_deps_before_run:-false}"';

const STATE_FILE = 'node_modules/.pnpm-workspace-state-v1.json';
const workspaceSchema = z.object({ packages: z.array(z.string()) });
const stateSchema = z.object({
  lastValidatedTimestamp: z.number(),
  projects: z.record(z.string(), z.unknown()),
  pnpmfiles: z.array(z.string()).default([]),
});

/**
 * Returns whether pnpm has installed or checked the dependencies since the last change of what defines them.
 * @param folders the command's folder and those above it
 */
export function hasCurrentPnpmModules(folders: readonly string[], { prepare }: WorkerSettings): boolean {
  if (prepare !== undefined && /\bpnpm (?:i|install)\b/.test(prepare.script)) return true;
  for (const folder of folders) {
    const state = stateSchema.safeParse(parseJsonOrNull(readTextOrEmpty(join(folder, STATE_FILE)))).data;
    if (state === undefined) continue;
    const projects = Object.keys(state.projects);
    // The workspace has moved since, or was installed in a container.
    if (!projects.every((project) => isWithin(project, folder))) return false;
    if (!packagesOf(folder).every((path) => projects.includes(path))) return false;
    const patches = entriesOrNone(join(folder, 'patches')).map(({ name }) => join('patches', name));
    const manifests = [folder, ...projects].map((project) => join(project, 'package.json'));
    const files = [...manifests, ...state.pnpmfiles, ...patches, 'pnpm-lock.yaml', 'pnpm-workspace.yaml'];
    return files.every((path) => changedAt(resolve(folder, path)) <= state.lastValidatedTimestamp);
  }
  return false;
}

/** Returns the folders of the packages that the workspace has now. */
function packagesOf(folder: string): readonly string[] {
  const settings: unknown = parseDocument(readTextOrEmpty(join(folder, 'pnpm-workspace.yaml'))).toJSON();
  const { packages = [] } = workspaceSchema.safeParse(settings).data ?? {};
  const find = (patterns: readonly string[]): readonly string[] =>
    globSync(
      patterns.map((pattern) => join(pattern, 'package.json')),
      { cwd: folder, exclude: (path) => basename(path) === 'node_modules' },
    );
  const excluded = new Set(find(packages.filter((one) => one.startsWith('!')).map((one) => one.slice(1))));
  const included = find(packages.filter((one) => !one.startsWith('!')));
  return included.filter((path) => !excluded.has(path)).map((path) => join(folder, dirname(path)));
}

/** Returns 0 for a missing file, and Infinity for one that cannot be examined. */
function changedAt(path: string): number {
  try {
    return Math.floor(statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
  } catch {
    return Infinity;
  }
}
