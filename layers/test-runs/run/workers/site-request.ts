import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import type { JobView } from '../../../../src/api/views/views.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import { inputsOfPreparation, linkedSources } from '../project/preparation.ts';
import type { ProjectFilesRequest } from '../project/project-files.ts';
import type { RunSecrets } from '../project/run-secrets.ts';
import type { WorkFolderRequest } from '../project/work-folder.ts';
import type { PrepareScript, BaseTestSettings } from '../settings/settings.ts';

/** What a site needs to give a run its workers. */
export interface SiteRequest extends ProjectFilesRequest, WorkFolderRequest, Pick<BaseTestSettings, 'usesSerial'> {
  readonly suite: string;
  readonly framework: Framework;
  readonly project: string | undefined;
  readonly poolBy: readonly string[];
  /** The job in which the run was started. */
  readonly job: JobView | null;
  /** Whether earlier runs can decide the verdict. The enclosing job must then not be reused, because no key covers them. */
  readonly dependsOnHistory: boolean;
  readonly secrets: RunSecrets;
  /** Stops everything that the site has started. */
  readonly cleanup: AsyncDisposableStack;
}

/**
 * Returns the cache key of a preparation, or null if its result may contain sources, so that it must run every time.
 * @param environment what else its result depends on
 */
export async function keyOfPreparation(
  { folder, suite, files, job }: Pick<SiteRequest, 'folder' | 'suite' | 'files' | 'job'>,
  { script, lockFiles }: PrepareScript,
  environment: unknown,
): Promise<string | null> {
  const inputs = inputsOfPreparation(script, files);
  if (inputs === null) return null;
  const paths = [...inputs, ...lockFiles.map((path) => relative(files.root, resolve(folder, path)))].toSorted();
  const hashes = await Array.fromAsync(paths, async (path) => hash('sha256', await readFile(join(files.root, path))));
  const { cwd, dependencies, env } = files;
  // A job that lists its inputs has only a part of the project, so its installation may be incomplete for others.
  const listed = job?.spec.inputs?.only;
  const key = [suite, script, environment, paths, hashes, linkedSources(files), cwd, dependencies, env, listed];
  return hash('sha256', JSON.stringify(key)).slice(0, 32);
}
