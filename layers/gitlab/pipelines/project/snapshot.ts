import { existsSync } from 'node:fs';
import { copyFile, stat, utimes, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { errorMessage } from '../../../../src/base/errors.ts';
import type { DigestCache } from '../../../../node/client/digest-cache.ts';
import { askGit, git, plainGit } from '../../../../node/client/git.ts';
import type { RepositoryFiles } from '../config/config.ts';
import { checkOutFiles, type GitEntry } from './check-out-files.ts';
import { borrowObjects, type CheckoutContents, emptyRepository, temporaryFolder } from './scratch.ts';

/** The commit that a tree has in the place of a submodule. */
export interface Gitlink {
  readonly path: string;
  readonly commit: string;
}

interface Location {
  /** Any folder of the user's repository. */
  readonly folder: string;
  /** The folder of objects that has the tree, or refers to one that has it. */
  readonly objects: string;
}

/**
 * The options with which `git add` runs no hook, writes nothing next to the user's index, and refuses no line endings.
 */
const ADD_SETTINGS = [
  'core.hooksPath=/dev/null',
  'core.fsmonitor=',
  'core.splitIndex=false',
  'core.safecrlf=false',
  'core.looseCompression=0',
  'core.fsync=none',
].flatMap((setting) => ['-c', setting]);

/** Matches the errors of git outside of a repository, and of starting git if it is not installed. */
const NO_REPOSITORY = /not a git repository|spawn git ENOENT/;

const LISTED_ENTRY = /(\d+) (\w+) (\w+)\t([^\0]+)\0/g;

/** A tree of git: that of a commit, or the one that committing a working copy would give. */
export class GitSnapshot implements RepositoryFiles {
  readonly tree: string;
  readonly #location: Location;
  #listed: Promise<readonly GitEntry[]> | undefined;

  private constructor(location: Location, tree: string) {
    this.#location = location;
    this.tree = tree;
  }

  static async ofCommit(folder: string, commit: string): Promise<GitSnapshot> {
    const [tree = '', objects = ''] = await revParse(folder, `${commit}^{tree}`, '--git-path', 'objects');
    return new GitSnapshot({ folder, objects: resolve(folder, objects) }, tree);
  }

  /**
   * Runs `git add --all` with a copy of the index and a temporary folder for new objects.
   * @returns null if the folder is outside of a repository, or ignored
   * @throws Rejection `invalidRequest` if git cannot read the repository, such as that of another user
   */
  static async ofWorkingCopy(cleanup: AsyncDisposableStack, folder: string): Promise<GitSnapshot | null> {
    const query = ['--is-inside-work-tree', '--show-prefix', '--git-path', 'index', '--git-path', 'objects'];
    const [isInside, prefix = '', ownIndex = '', ownObjects = ''] = await revParse(folder, ...query).catch(
      (error: unknown) => {
        // An unreadable repository must not count as a plain folder. Any branch would then count as the default one,
        // and get its protected variables.
        if (existsSync(join(folder, '.git')) || !NO_REPOSITORY.test(errorMessage(error))) throw error;
        return [];
      },
    );
    if (isInside !== 'true' || (prefix !== '' && (await askGit(folder, ['check-ignore', '.'])) !== null)) return null;
    const scratch = await temporaryFolder(cleanup);
    const index = join(scratch, 'index');
    const objects = join(scratch, 'objects');
    const [isSparse] = await Promise.all([
      askGit(folder, ['config', '--bool', 'core.sparseCheckout']),
      copyIndex(resolve(folder, ownIndex), index),
      borrowObjects(objects, resolve(folder, ownObjects)),
      // TMPDIR may be inside the project, so make `git add` ignore the temporary folder.
      writeFile(join(scratch, '.gitignore'), '*\n'),
    ]);
    const env = { GIT_INDEX_FILE: index, GIT_OBJECT_DIRECTORY: objects };
    await git(folder, [...ADD_SETTINGS, 'add', '--all', ...(isSparse === 'true' ? ['--sparse'] : []), '.'], { env });
    const tree = await git(folder, [...ADD_SETTINGS, 'write-tree', '--missing-ok', `--prefix=${prefix}`], { env });
    return new GitSnapshot({ folder, objects }, tree.toString().trim());
  }

  async paths(): Promise<readonly string[]> {
    const blobs = (await this.#list()).filter(({ type }) => type === 'blob');
    return blobs.map(({ path }) => path).toSorted();
  }

  /** Reads a file, following symbolic links within the tree. Returns null if there is no such file. */
  async read(path: string): Promise<Uint8Array | null> {
    if (/^\.\.?\/|\n/.test(path)) return null;
    const output = await this.#git(['cat-file', '--batch', '--follow-symlinks'], `${this.tree}:${path}\n`);
    const start = output.indexOf('\n') + 1;
    return /^\w+ blob \d+\n$/.test(output.toString('utf8', 0, start)) ? output.subarray(start, -1) : null;
  }

  async gitlinks(): Promise<readonly Gitlink[]> {
    return (await this.#list()).filter(({ type }) => type === 'commit').map(({ path, id }) => ({ path, commit: id }));
  }

  /** Returns the values of a file in git's configuration format, by their full keys. */
  async settingsIn(path: string): Promise<ReadonlyMap<string, string>> {
    if ((await this.read(path)) === null) return new Map();
    const output = await this.#git(['config', '--null', '--list', '--no-includes', `--blob=${this.tree}:${path}`]);
    const pairs = output.toString().matchAll(/([^\0\n]*)\n?([^\0]*)\0/g);
    return new Map(pairs.map(([, key = '', value = '']) => [key, value]));
  }

  async changesSince(commit: string): Promise<readonly string[]> {
    const diff = ['diff-tree', '-r', '-z', '--name-only', '--no-renames', '--ignore-submodules=none'];
    return (await this.#git([...diff, commit, this.tree])).toString().split('\0').slice(0, -1);
  }

  /** Returns the files as a new clone has them. */
  async checkOut(cleanup: AsyncDisposableStack, digests: DigestCache): Promise<CheckoutContents> {
    const [repository, listed] = await Promise.all([emptyRepository(cleanup, this.tree), this.#list()]);
    await borrowObjects(join(repository, '.git/objects'), this.#location.objects);
    await plainGit(repository, ['read-tree', this.tree]);
    return await checkOutFiles(cleanup, { source: this.#location.folder, repository, listed, digests });
  }

  #list(): Promise<readonly GitEntry[]> {
    return (this.#listed ??= this.#git(['ls-tree', '-r', '-z', '--full-tree', this.tree]).then((output) =>
      Array.from(output.toString().matchAll(LISTED_ENTRY), ([, mode = '', type = '', id = '', path = '']) => ({
        mode,
        type,
        id,
        path,
      })),
    ));
  }

  #git(args: readonly string[], input = ''): Promise<Buffer> {
    const { folder, objects } = this.#location;
    return git(folder, args, { env: { GIT_OBJECT_DIRECTORY: objects }, input });
  }
}

async function revParse(folder: string, ...args: readonly string[]): Promise<readonly string[]> {
  return (await git(folder, ['rev-parse', ...args])).toString().split('\n');
}

/**
 * Copies an index with its modification time, rounded down. The copy must not be newer, because git reads a file again
 * only if it may have changed in the second in which the index was written, or if its metadata differs.
 */
async function copyIndex(from: string, to: string): Promise<void> {
  if (!existsSync(from)) return;
  const seconds = Math.floor((await stat(from)).mtimeMs / 1000);
  await copyFile(from, to);
  await utimes(to, seconds, seconds);
}
