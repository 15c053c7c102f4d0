import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import { folderRepository } from '../../client/folder-repository.ts';
import type { SiteRequest } from '../workers/site-request.ts';

/** The copy of `root` in the work folder of a worker. */
export const PROJECT = 'project';
/** The folder next to it for `ProjectFiles.outside`. */
export const OUTSIDE = 'outside';

/** What the workers of a run get from the user's machine. */
export interface ProjectFiles {
  /** The real path of the repository or workspace that is copied. */
  readonly root: string;
  /** The folder of the command, relative to `root`: '' or `a/b`. */
  readonly cwd: string;
  /** Relative to `root`. Each worker gets writable copies. Parent folders need not be listed. */
  readonly sources: readonly ScannedEntry[];
  /** Folders such as `node_modules`, relative to `root`, which workers may share. Each may be a link to the folder. */
  readonly dependencies: readonly string[];
  /** Dependencies that are not in `root`: the real path of a folder, and its path in the work folder (`outside/…`). */
  readonly outside: readonly { readonly source: string; readonly path: string }[];
  /** The variables of workers on a cluster. */
  readonly env: Readonly<Record<string, string>>;
  /** Shell commands that start each step, on any site. They point variables such as PATH into `$_work`, the work folder. */
  readonly exports: string;
}

export type ProjectRequest = Pick<SiteRequest, 'folder' | 'framework' | 'workers' | 'env' | 'signal' | 'onEvent'>;

export async function findProjectFiles({ folder, framework, workers, env }: ProjectRequest): Promise<ProjectFiles> {
  const installed = workers.prepare === undefined ? (framework.installed ?? []) : [];
  return {
    root: folder,
    cwd: '',
    sources: await folderRepository(folder).entries(),
    dependencies: installed.filter((path) => existsSync(join(folder, path))),
    outside: [],
    env: { ...(env['CI'] !== undefined && { CI: env['CI'] }), ...workers.env },
    exports: '',
  };
}
