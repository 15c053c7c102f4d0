import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import type { ProjectFiles } from '../project/project-files.ts';
import type { TestRunListener } from '../results/test-run-event.ts';
import type { Preparation, WorkerSettings } from '../settings/settings.ts';

export interface SiteRequest {
  readonly folder: string;
  readonly files: ProjectFiles;
  readonly suite: string;
  readonly framework: Framework;
  readonly project: string | undefined;
  readonly poolBy: readonly string[];
  readonly workers: WorkerSettings;
  readonly env: NodeJS.ProcessEnv;
  /** Stops everything that the site has started. */
  readonly cleanup: AsyncDisposableStack;
  readonly signal: AbortSignal;
  readonly onEvent: TestRunListener;
}

/** Lock files, and the files that list dependencies where there are none. */
const LOCK_FILE =
  /\.lock(?:b|file)?$|-lock\.(?:json|yaml)$|\.gradle(?:\.kts)?$|^(?:requirements.*\.txt|package\.json|npm-shrinkwrap\.json|pyproject\.toml|setup\.(?:py|cfg)|go\.(?:mod|sum)|pom\.xml|Cargo\.toml|libs\.versions\.toml)$/;

/** The cache key of a preparation. @param place what else its result depends on */
export async function keyOfPreparation(
  { folder, suite }: SiteRequest,
  { script, lockFiles }: Preparation,
  files: readonly ScannedEntry[],
  place: unknown,
): Promise<string> {
  const found = files.filter(
    ({ kind, path }) => kind === 'file' && (LOCK_FILE.test(posix.basename(path)) || path.startsWith('requirements/')),
  );
  const paths = [...found.map(({ path }) => path), ...lockFiles].toSorted();
  const hashes = await Array.fromAsync(paths, async (path) =>
    hash('sha256', await readFile(posix.resolve(folder, path))),
  );
  return hash('sha256', JSON.stringify([suite, script, place, paths, hashes])).slice(0, 32);
}
