import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import type { DigestCache } from '../../../../node/client/digest-cache.ts';
import { folderRepository } from '../../../../node/client/folder-repository.ts';
import { askGit, git, parseRemote, type GitRemote } from '../../../../node/client/git.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { COMMIT_ID } from '../../rules/forges/repository.ts';
import type { RepositoryFiles } from '../config/config.ts';
import type { CheckoutContents } from './scratch.ts';
import { GitSnapshot } from './snapshot.ts';

export const CONFIG_FILE = '.gitlab-ci.yml';
export const SHALLOW_ADVICE = 'it is shallow; run git fetch --unshallow, or check it out with fetch-depth: 0';

/** Returns the project folder: the given folder if it has the configuration, or else the root of its repository. */
export async function findProject(directory: string, file = CONFIG_FILE): Promise<string> {
  const folder = await realpath(directory);
  return existsSync(join(folder, file)) ? folder : ((await askGit(folder, ['rev-parse', '--show-toplevel'])) ?? folder);
}

/** What a pipeline runs on: a working copy, or one of its commits. The user's index, refs and files are only read. */
export class Checkout implements AsyncDisposable {
  readonly folder: string;
  /** The ref that the user chose, or null for the working copy. */
  readonly ref: string | null;
  /** The id of the commit, or null if the folder is not the root of a repository or that has no commit. */
  readonly commit: string | null;
  readonly #cleanup = new AsyncDisposableStack();
  #snapshot: Promise<GitSnapshot | null> | undefined;

  private constructor(folder: string, ref: string | null, commit: string | null) {
    this.folder = folder;
    this.ref = ref;
    this.commit = commit;
  }

  /**
   * Opens a folder at a ref.
   * @param given the ref, or null for the working copy (`HEAD` in a bare repository)
   * @throws UsageError for an unknown ref
   */
  static async open(folder: string, given: string | null): Promise<Checkout> {
    const isBare = await isBareRepository(folder);
    const ref = given ?? (isBare ? 'HEAD' : null);
    const commit = isBare || existsSync(join(folder, '.git')) ? await commitOf(folder, ref ?? 'HEAD') : null;
    if (given !== null && commit === null) throw new UsageError(`${folder} has no branch, tag or commit ${given}`);
    return new Checkout(folder, commit === null ? null : ref, commit);
  }

  /**
   * Opens a commit. Returns null if the repository does not have it.
   * @param folder a working tree or a git folder
   */
  static async ofCommit(folder: string, commit: string): Promise<Checkout | null> {
    return (await commitOf(folder, commit)) === null ? null : new Checkout(folder, commit, commit);
  }

  /** Returns the files as they were at the first call, or null if git does not track the folder. */
  snapshot(): Promise<GitSnapshot | null> {
    const { folder, ref, commit } = this;
    return (this.#snapshot ??=
      ref === null || commit === null
        ? GitSnapshot.ofWorkingCopy(this.#cleanup, folder)
        : GitSnapshot.ofCommit(folder, commit));
  }

  /** Returns the files as the server would have them. */
  async files(): Promise<RepositoryFiles> {
    return (await this.snapshot()) ?? folderRepository(this.folder);
  }

  /** Returns the files as a runner would write them, with an empty folder for each submodule. */
  async contents(digests: DigestCache): Promise<CheckoutContents> {
    const snapshot = await this.snapshot();
    if (snapshot === null)
      return { entries: await folderRepository(this.folder).entries(), warnings: [], known: digests };
    if (await this.isPartial()) await this.#fetchMissingFiles();
    return snapshot.checkOut(this.#cleanup, digests);
  }

  /** Returns whether the files differ from those of the commit. */
  async hasChanges(): Promise<boolean> {
    return (await this.snapshot())?.tree !== (await this.query('rev-parse', `${this.commit}^{tree}`));
  }

  /** Returns the output of a git command, or null if it fails or prints nothing, or if there is no repository. */
  async query(...args: readonly string[]): Promise<string | null> {
    return this.commit === null ? null : askGit(this.folder, args);
  }

  async remote(): Promise<GitRemote | null> {
    return parseRemote((await this.query('config', 'remote.origin.url')) ?? '');
  }

  async isPartial(): Promise<boolean> {
    return (await this.query('config', '--get-regexp', '^remote\\..*\\.promisor$')) !== null;
  }

  async isShallow(): Promise<boolean> {
    return (await this.query('rev-parse', '--is-shallow-repository')) === 'true';
  }

  /**
   * Returns the merge base with a ref, or the commit of the ref if there is none. Returns null if git does not know the
   * ref.
   */
  async baseWith(ref: string): Promise<string | null> {
    const { folder, commit } = this;
    if (commit === null) return null;
    const branch = `refs/remotes/origin/${ref.replace(/^refs\/heads\//, '')}`;
    const other = (COMMIT_ID.test(ref) ? null : await commitOf(folder, branch)) ?? (await commitOf(folder, ref));
    return other && ((await this.query('merge-base', other, commit)) ?? other);
  }

  /**
   * Returns the paths that changed since the merge base with a ref.
   * @throws Rejection `notFound`
   */
  async changesSince(ref: string): Promise<readonly string[]> {
    const base = await this.baseWith(ref);
    const snapshot = await this.snapshot();
    if (base !== null && snapshot !== null) return snapshot.changesSince(base);
    const problem = `the ref ${ref} does not exist in ${this.folder}`;
    throw new Rejection('notFound', (await this.isShallow()) ? `${problem}: ${SHALLOW_ADVICE}` : problem);
  }

  /**
   * Returns the paths that differ from a commit, which need not be an ancestor. Returns null if the repository lacks
   * that commit.
   */
  async differenceTo(ref: string): Promise<readonly string[] | null> {
    const other = await commitOf(this.folder, ref);
    const snapshot = await this.snapshot();
    return other === null || snapshot === null ? null : snapshot.changesSince(other);
  }

  /** Removes the temporary files of the checkout. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  /**
   * Fetches the files of the commit that a partial clone lacks. Asking git to count their lines makes it fetch all of
   * them in one request.
   */
  async #fetchMissingFiles(): Promise<void> {
    const empty = (await git(this.folder, ['hash-object', '-t', 'tree', '--stdin'])).toString().trim();
    await git(this.folder, ['diff-tree', '-r', '--shortstat', empty, `${this.commit}`]);
  }
}

export async function isBareRepository(folder: string): Promise<boolean> {
  // Checking for `HEAD` avoids a call of git in most folders. `--git-dir` is `.` only at the root of the repository.
  if (!existsSync(join(folder, 'HEAD'))) return false;
  return (await askGit(folder, ['rev-parse', '--is-bare-repository', '--git-dir'])) === 'true\n.';
}

/** Resolves a ref to a commit. Returns null if there is no such commit, or if the folder is not in a repository. */
export function commitOf(folder: string, ref: string): Promise<string | null> {
  return askGit(folder, ['rev-parse', '--quiet', '--verify', '--end-of-options', `${ref}^{commit}`]);
}
