import { basename, join } from 'node:path';
import type { ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { isWithin } from './copied-folders.ts';
import { entriesOrNone } from './ignored-files.ts';
import type { ProjectLocation } from './locate-project.ts';
import { mentionedIn } from './mentions.ts';

interface EnvironmentsRequest extends ProjectLocation {
  readonly site: 'local' | 'cluster';
  readonly framework: { readonly name: string };
  readonly workers: WorkerSettings;
}

const PYTHON_FILE = /\.py$|(?:^|\/)(?:requirements[^/]*\.txt|pyproject\.toml|Pipfile|tox\.ini)$/;

/**
 * Returns the virtual environments that a script finds only by chance: they lie outside of a project without Python
 * files, and neither the command nor the project names any of their programs.
 */
export async function unrelatedEnvironments(
  { root, site, command, framework, workers, env }: EnvironmentsRequest,
  environments: readonly string[],
  sources: readonly ScannedEntry[],
): Promise<readonly string[]> {
  const isRequested = ['VIRTUAL_ENV', 'PATH'].some((name) => workers.env?.[name] !== undefined);
  const hasPython = sources.some(({ path }) => PYTHON_FILE.test(path));
  if (site === 'local' || framework.name !== 'command' || isRequested || hasPython) return [];
  const scripts = [...command, workers.setup, workers.prepare?.script];
  const words = new Set(
    scripts
      .join(' ')
      .split(/[^\w./-]+/)
      .map((word) => basename(word)),
  );
  const unrelated: string[] = [];
  for (const path of environments.filter((one) => !isWithin(one, root))) {
    const programs = entriesOrNone(join(path, 'bin')).flatMap(({ name }) => (/^activate/i.test(name) ? [] : name));
    const isNamed = programs.some((name) => words.has(name)) || (await mentionedIn(root, programs, env)).size > 0;
    if (!isNamed) unrelated.push(path);
  }
  return unrelated;
}
