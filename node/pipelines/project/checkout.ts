import { existsSync } from 'node:fs';
import { mkdtempDisposable, realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { type ScannedEntry, scanFolder } from '../../blobs/trees/scan-folder.ts';
import { folderRepository, type FolderRepository } from '../../client/folder-repository.ts';
import { askGit, git, gitPaths } from '../../client/git.ts';
import { UsageError } from '../../client/usage-error.ts';

export const CONFIG_FILE = '.gitlab-ci.yml';

/** The folder itself if it has the configuration, or else the root of its repository. */
export async function findProject(directory: string, file = CONFIG_FILE): Promise<string> {
  const folder = await realpath(directory);
  return existsSync(join(folder, file)) ? folder : ((await askGit(folder, ['rev-parse', '--show-toplevel'])) ?? folder);
}

/** The files that a pipeline runs on: a working copy, or one of its commits. The user's repository is only read. */
export class Checkout implements AsyncDisposable {
  readonly folder: string;
  /** Null: the working copy. */
  readonly ref: string | null;
  /** Null: the folder is not the root of a repository, or that has no commit. */
  readonly commit: string | null;
  readonly files: FolderRepository;
  readonly #cleanup: AsyncDisposableStack;

  private constructor(cleanup: AsyncDisposableStack, found: Pick<Checkout, 'folder' | 'ref' | 'commit' | 'files'>) {
    this.#cleanup = cleanup;
    this.folder = found.folder;
    this.ref = found.ref;
    this.commit = found.commit;
    this.files = found.files;
  }

  /** @throws UsageError for an unknown ref */
  static async open(folder: string, ref: string | null): Promise<Checkout> {
    await using cleanup = new AsyncDisposableStack();
    const commit = existsSync(join(folder, '.git')) ? await commitOf(folder, ref ?? 'HEAD') : null;
    if (ref === null) return new Checkout(cleanup.move(), { folder, ref, commit, files: folderRepository(folder) });
    if (commit === null) throw new UsageError(`${folder} has no branch, tag or commit ${ref}`);
    const copy = await temporaryFolder(cleanup);
    await git(copy, ['clone', '--quiet', '--shared', '--no-checkout', '--template=', folder, '.']);
    await git(copy, ['-c', 'core.hooksPath=/dev/null', 'checkout', '--quiet', '--detach', commit]);
    return new Checkout(cleanup.move(), { folder, ref, commit, files: folderRepository(copy) });
  }

  /** The output of a git command. Null if it fails or prints nothing, or if there is no repository. */
  async query(...args: readonly string[]): Promise<string | null> {
    return this.commit === null ? null : askGit(this.folder, args);
  }

  /** The merge base with a ref, or the commit of the ref if there is none. Null: git does not know the ref. */
  async baseWith(ref: string): Promise<string | null> {
    const { folder, commit } = this;
    if (commit === null) return null;
    const other =
      (await commitOf(folder, `refs/remotes/origin/${ref.replace(/^refs\/heads\//, '')}`)) ??
      (await commitOf(folder, ref));
    return other && ((await this.query('merge-base', other, commit)) ?? other);
  }

  /** The paths that changed since the merge base with a ref. @throws Rejection `notFound` */
  async changesSince(ref: string): Promise<readonly string[]> {
    const { folder, commit } = this;
    const base = await this.baseWith(ref);
    if (commit === null || base === null) throw new Rejection('notFound', `the ref ${ref} does not exist in ${folder}`);
    const diff = ['diff', '--name-only', '--no-renames', '-z', base];
    if (this.ref !== null) return gitPaths(folder, [...diff, commit, '--']);
    const added = ['ls-files', '-z', '--others', '--exclude-standard'];
    return (await Promise.all([gitPaths(folder, [...diff, '--']), gitPaths(folder, added)])).flat();
  }

  /**
   * A folder `.git` with the commit and its tags, as a runner fetches it. It has none of the user's settings, which may
   * contain credentials. It has only one commit if a partial clone lacks files of the others.
   * @param depth the number of commits; 0 for all
   */
  async history(depth: number, origin: string | null): Promise<readonly ScannedEntry[]> {
    try {
      return await this.#fetchHistory(depth, origin);
    } catch (error) {
      if ((await this.query('config', '--get-regexp', '^remote\\..*\\.promisor$')) === null) throw error;
      return await this.#fetchHistory(1, origin);
    }
  }

  /** Removes its temporary files. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  async #fetchHistory(depth: number, origin: string | null): Promise<readonly ScannedEntry[]> {
    const { folder, commit } = this;
    if (commit === null) return [];
    const copy = await temporaryFolder(this.#cleanup);
    await git(copy, ['init', '--quiet', '--template=', `--object-format=${commit.length > 40 ? 'sha256' : 'sha1'}`]);
    // With one thread, the same commits give the same pack, which the cluster then already has.
    const source = ['--upload-pack=git -c pack.threads=1 upload-pack', folder, `${commit}:refs/pipelines/head`];
    const quiet = ['-c', 'maintenance.auto=false', '-c', 'core.logAllRefUpdates=false', '-c', 'core.fsync=none'];
    const limit = depth > 0 ? `--depth=${depth}` : '--update-shallow';
    await git(copy, [...quiet, 'fetch', '--quiet', '--keep', '--no-write-fetch-head', limit, ...source]);
    await git(copy, [...quiet, 'update-ref', '--no-deref', 'HEAD', commit]);
    await git(copy, ['read-tree', commit]);
    if (origin !== null) await git(copy, ['remote', 'add', 'origin', '--', origin]);
    return Array.fromAsync(scanFolder(copy));
  }
}

function commitOf(folder: string, ref: string): Promise<string | null> {
  return askGit(folder, ['rev-parse', '--quiet', '--verify', '--end-of-options', `${ref}^{commit}`]);
}

async function temporaryFolder(cleanup: AsyncDisposableStack): Promise<string> {
  return cleanup.use(await mkdtempDisposable(join(tmpdir(), 'quorate-pipeline-'))).path;
}
