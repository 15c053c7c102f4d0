import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import type { SpecOptions } from '../../cli/flags/options.ts';
import type { Framework } from '../frameworks/common/framework.ts';

type JobFlag =
  | 'project'
  | 'queue'
  | 'priority'
  | 'env'
  | 'secret'
  | 'image'
  | 'isolation'
  | 'cpu'
  | 'memory'
  | 'constraint'
  | 'queueTimeout';

export interface WorkerOptions extends Pick<SpecOptions, JobFlag> {
  readonly workers?: number;
  readonly prepare?: string;
  readonly prepareAgain?: true;
  readonly lockFile?: readonly string[];
  readonly include?: readonly string[];
  readonly device?: string;
}

export interface SiteRequest {
  readonly folder: string;
  readonly suite: string;
  readonly framework: Framework;
  readonly poolBy: readonly string[];
  readonly options: WorkerOptions;
  /** Ends all that the site has started. */
  readonly cleanup: AsyncDisposableStack;
  readonly signal: AbortSignal;
  /** Shows what takes time. */
  readonly notice: (text: string) => void;
}

/** Lock files, and the files that list dependencies where there are none. */
const LOCK_FILE =
  /\.lock(?:b|file)?$|-lock\.(?:json|yaml)$|\.gradle(?:\.kts)?$|^(?:requirements.*\.txt|package\.json|npm-shrinkwrap\.json|pyproject\.toml|setup\.(?:py|cfg)|go\.(?:mod|sum)|pom\.xml|Cargo\.toml|libs\.versions\.toml)$/;

/** Equal as long as `--prepare` would do the same. @param place what else its result depends on */
export async function keyOfPreparation(
  { folder, suite, options }: SiteRequest,
  files: readonly ScannedEntry[],
  place: unknown,
): Promise<string> {
  const found = files.filter(
    ({ kind, path }) => kind === 'file' && (LOCK_FILE.test(posix.basename(path)) || path.startsWith('requirements/')),
  );
  const paths = [...found.map(({ path }) => path), ...(options.lockFile ?? [])].toSorted();
  const hashes = await Array.fromAsync(paths, async (path) =>
    hash('sha256', await readFile(posix.resolve(folder, path))),
  );
  return hash('sha256', JSON.stringify([suite, options.prepare, place, paths, hashes])).slice(0, 32);
}
