import { existsSync, linkSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { askGit } from '../../client/git.ts';
import { nameSome } from '../results/name-some.ts';
import { PROJECT } from '../project/project-files.ts';
import { copyWithTime, DependencyStore } from './dependency-store.ts';
import { BASE } from './job-layout.ts';
import { type LocalEntry, localEntries } from './local-entries.ts';
import type { SiteRequest } from './site-request.ts';

const ENTRIES_PER_TURN = 256;

/** Fills the work folders of this machine from a snapshot of the project, so that later edits do not reach the run. */
export class LocalCopies {
  readonly #snapshot: string;
  /** Their sources are in the snapshot or in the store. */
  readonly #entries: readonly LocalEntry[];

  /** One after another, so that the first worker can start early. */
  readonly #filling = new Semaphore(1);

  private constructor(snapshot: string, entries: readonly LocalEntry[]) {
    this.#snapshot = snapshot;
    this.#entries = entries;
  }

  /** @param results the folder of the reports, which is not copied */
  static async snapshot(request: SiteRequest, temporary: string, results: string): Promise<LocalCopies> {
    const { files, env, cleanup, signal, onEvent } = request;
    const snapshot = join(temporary, 'snapshot');
    const entries: LocalEntry[] = [];
    const leftOut: string[] = [];
    let store: DependencyStore | undefined;
    for (const entry of localEntries(request, realpathSync(results))) {
      try {
        if (entry.kind === 'leftOut') leftOut.push(entry.path);
        else if (entry.kind === 'shared') {
          store ??= await DependencyStore.open(files.root, env, temporary);
          entries.push({ ...entry, source: store.add(entry.source, entry.stats) });
        } else {
          place(entry, snapshot);
          entries.push(entry.kind === 'own' ? { ...entry, source: join(snapshot, entry.path) } : entry);
        }
      } catch (error) {
        if (!/^(?:EACCES|ENOENT)$/.test((error as NodeJS.ErrnoException).code ?? '')) throw error;
        leftOut.push(entry.path.slice(PROJECT.length + 1));
      }
      if (entries.length % ENTRIES_PER_TURN === 0) await nextTurn(undefined, { signal });
    }
    cleanup.defer(() => store?.trim());
    if (leftOut.length > 0) {
      const text = `workers do not get ${nameSome(leftOut)}: too large for files that git ignores, or not readable. If tests need them, add --include PATH`;
      onEvent({ kind: 'notice', text });
    }
    await copyGitState(files.root, join(snapshot, 'git'));
    return new LocalCopies(snapshot, entries);
  }

  fill(work: string, signal: AbortSignal): Promise<void> {
    return this.#filling.run(() => this.#fill(work, signal));
  }

  async #fill(work: string, signal: AbortSignal): Promise<void> {
    for (const [at, entry] of this.#entries.entries()) {
      place(entry, work);
      if (at % ENTRIES_PER_TURN === 0) await nextTurn(undefined, { signal });
    }
    await symlink(join(this.#snapshot, PROJECT), join(work, BASE));
    const git = join(this.#snapshot, 'git');
    if (existsSync(git)) await cp(git, join(work, PROJECT, '.git'), { recursive: true });
  }
}

function place(entry: LocalEntry, folder: string): void {
  const path = `${folder}/${entry.path}`;
  switch (entry.kind) {
    case 'directory':
      return void mkdirSync(path, { recursive: true });
    case 'symlink':
      return symlinkSync(entry.target, path);
    case 'own':
      return copyWithTime(entry.source, path, entry.stats);
    case 'shared':
      return linkSync(entry.source, path);
  }
}

/** A repository with its own references and index, which borrows the objects. Git never changes borrowed objects. */
async function copyGitState(root: string, target: string): Promise<void> {
  if (!existsSync(join(root, '.git'))) return;
  const found = await askGit(root, ['rev-parse', '--git-dir', '--git-common-dir']);
  const [own, common] = found?.split('\n').map((path) => resolve(root, path)) ?? [];
  if (own === undefined || common === undefined) return;
  const alternates = join(target, 'objects/info/alternates');
  await mkdir(dirname(alternates), { recursive: true });
  await writeFile(alternates, `${common}/objects\n`);
  const parts = [
    ...['refs', 'packed-refs', 'reftable', 'shallow', 'info'].map((name) => [common, name] as const),
    ...['HEAD', 'index'].map((name) => [own, name] as const),
  ];
  for (const [folder, name] of parts.filter((part) => existsSync(join(...part))))
    await cp(join(folder, name), join(target, name), { recursive: true, dereference: true });
  const config = await readFile(join(common, 'config'), 'utf8');
  await writeFile(join(target, 'config'), config.replace(/^[ \t]*(?:worktree|bare)[ \t]*=.*$/gim, ''));
}
