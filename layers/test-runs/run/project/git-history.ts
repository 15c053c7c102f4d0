import { hash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import { describeAt, scanFolder, type ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import { askGit, git } from '../../../../node/client/git.ts';
import { userCache } from '../../../../node/client/user-cache.ts';
import { openCacheEntry, trimProjectCache, UNUSED_MS } from './project-cache.ts';

export interface GitHistoryRequest {
  /** The top of a working copy, which may be a worktree or a submodule. */
  readonly folder: string;
  /**
   * Which objects the copy has. With `borrowed` it uses those of the repository, and so must stay on this machine. With
   * `limited`, a large repository comes without the contents of files.
   */
  readonly objects: 'borrowed' | 'limited' | 'all';
  /** An empty folder that lasts while the entries are in use. */
  readonly scratch: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

/** Matches the settings that are copied. Any other may hold credentials, or name files and programs of this machine. */
const SETTING =
  /^(?:core\.(?:filemode|autocrlf|eol|symlinks|abbrev)|extensions\.objectformat|user\.(?:name|email)|remote\..+\.(?:url|fetch)|branch\..+\.(?:remote|merge))$/;
const CREDENTIALS_IN_URL = /(?<=:\/\/).*@|\?.*/g;
/** The refs that are copied. The stash is not among them, because it may hold ignored files. */
const REFS = ['refs/heads', 'refs/remotes', 'refs/tags'];

/**
 * The state of a cache of packs. The `packs` have all objects that the `tips` lead to, and also the `staged` objects,
 * which were only in the index.
 */
const Packed = z.object({ tips: z.array(z.string()), packs: z.array(z.string()), staged: z.array(z.string()) });
const NOTHING_PACKED: z.infer<typeof Packed> = { tips: [], packs: [], staged: [] };

/**
 * Returns the entries of a `.git` folder with the history, branches, tags and index of a working copy.
 * @throws Rejection if the repository cannot be copied, for example because it is too large
 */
export async function copyHistory(request: GitHistoryRequest): Promise<readonly ScannedEntry[]> {
  const { folder, objects, scratch, signal } = request;
  const ask = async (...args: string[]): Promise<string> => (await git(folder, args, { signal })).toString();
  const [found, refs, settings, branch, commit] = await Promise.all([
    ask('--git-dir=.git', 'rev-parse', '--git-dir', '--git-common-dir'),
    ask('for-each-ref', '--format=%(objectname) %(refname)', ...REFS),
    ask('config', '--list', '-z'),
    askGit(folder, ['symbolic-ref', '--quiet', 'HEAD']),
    askGit(folder, ['rev-parse', '--verify', 'HEAD']),
  ]);
  const [own = '', common = ''] = found.split('\n').map((path) => resolve(folder, path));
  const head = branch === null ? `${commit}\n` : `ref: ${branch}\n`;
  const written = { HEAD: head, 'packed-refs': refs, config: configOf(settings) };
  const borrowed = objects === 'borrowed' && { 'objects/info/alternates': `${common}/objects\n` };
  for (const name of ['objects/info', 'refs', 'info']) await mkdir(join(scratch, name), { recursive: true });
  for (const [name, text] of Object.entries({ ...written, ...borrowed })) await writeFile(join(scratch, name), text);
  for (const name of await readdir(own))
    if (/^(?:index$|sharedindex\.)/.test(name)) await copyFile(join(own, name), join(scratch, name));
  for (const name of ['shallow', 'info/exclude'])
    if (existsSync(join(common, name))) await copyFile(join(common, name), join(scratch, name));
  const entries = await Array.fromAsync(scanFolder(scratch));
  const tips = `${commit ?? ''}\n${refs}`.match(/^[\da-f]+/gm) ?? [];
  return borrowed ? entries : [...entries, ...(await packObjects(request, common, tips))];
}

function configOf(settings: string): string {
  const sections = settings.split('\0').map((setting) => {
    const [key = '', value = 'true'] = setting.split('\n');
    const [, section, part, name] = /^(\w+)\.(?:(.+)\.)?(\w+)$/.exec(key) ?? [];
    const header = part === undefined ? section : `${section} ${JSON.stringify(part)}`;
    const isKept = SETTING.test(key) && !key.includes('://');
    return isKept ? `[${header}]\n${name} = ${JSON.stringify(value.replace(CREDENTIALS_IN_URL, ''))}\n` : '';
  });
  return `[core]\nrepositoryformatversion = 1\n${sections.join('')}`;
}

/**
 * Returns the packs with the objects of a repository. It packs only what is new since the last run, so that the cluster
 * already has all other packs.
 */
async function packObjects(
  request: GitHistoryRequest,
  common: string,
  tips: readonly string[],
): Promise<readonly ScannedEntry[]> {
  const { folder, signal } = request;
  const filter = await filterFor(request);
  const cache = await openPackCache(request, filter);
  // Without a readable state, as in the first run, everything is packed again.
  const stateText = await readFile(join(cache, 'state'), 'utf8').catch(() => '');
  const stored = Packed.safeParse(parseJsonOrNull(stateText)).data;
  const isUsable = stored?.packs.every((name) => existsSync(join(cache, name)));
  let packed = stored && isUsable ? stored : NOTHING_PACKED;
  // Missing objects are tolerated, because a partial clone must not fetch them, and git may have removed an earlier
  // tip.
  const list = ['rev-list', '--objects', '--missing=allow-any', '--ignore-missing', '--indexed-objects', ...filter];
  const listSince = async (known: readonly string[]): Promise<string> => {
    // Only the tree of the first known tip, which was HEAD, is excluded, because filtered packs have only its files.
    const range = [...tips, ...known.map((tip) => `^${tip}`), ...known.slice(0, 1).map((tip) => `^${tip}^{tree}`)];
    return (await git(folder, [...list, '--stdin'], { signal, input: `${range.join('\n')}\n` })).toString();
  };
  let input = await listSince(packed.tips);
  // Old packs are dropped once they hold something that was unstaged, amended or deleted, because it may be a secret.
  if (!idsIn(input).isSupersetOf(new Set(packed.staged)) || !(await areReachable(folder, packed.tips, tips))) {
    await trimProjectCache(cache, UNUSED_MS);
    packed = NOTHING_PACKED;
    input = await listSince([]);
  }
  if (idsIn(input).size > packed.staged.length) {
    // Git writes a pack among its objects and then renames it, which fails across file systems. So the cache is made
    // its object folder, with the repository as an alternate.
    const env = { GIT_OBJECT_DIRECTORY: cache, GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(`${common}/objects`) };
    const made = await git(folder, ['pack-objects', '--quiet', join(cache, 'pack')], { signal, input, env });
    const names = (made.toString().match(/\w+/g) ?? []).flatMap((id) => [`pack-${id}.pack`, `pack-${id}.idx`]);
    const staged = [...idsIn(await listSince(tips))];
    packed = { tips: [...tips], packs: [...new Set([...packed.packs, ...names])], staged };
    const unfinished = join(cache, randomUUID());
    await writeFile(unfinished, JSON.stringify(packed));
    await rename(unfinished, join(cache, 'state'));
  }
  return packed.packs.map((name) => describeAt(join(cache, name), `objects/pack/${name}`));
}

/** Returns whether the tips lead to all these commits and tags. */
async function areReachable(folder: string, objects: readonly string[], tips: readonly string[]): Promise<boolean> {
  if (new Set(objects).isSubsetOf(new Set(tips))) return true;
  const input = `${[...objects, ...tips.map((tip) => `^${tip}`)].join('\n')}\n`;
  // Git fails if it has removed one of the objects, which is then not reachable either.
  const lost = await git(folder, ['rev-list', '--objects', '--filter=tree:0', '--stdin'], { input }).catch(() => null);
  return lost?.length === 0;
}

function idsIn(objectList: string): ReadonlySet<string> {
  return new Set(objectList.match(/^[\da-f]+/gm));
}

async function filterFor({ folder, objects }: GitHistoryRequest): Promise<readonly string[]> {
  if (objects === 'all') return [];
  const counted = (await askGit(folder, ['count-objects', '-v'])) ?? '';
  const bytes = counted.matchAll(/^size(?:-pack)?: (\d+)/gm).reduce((sum, [, size]) => sum + Number(size) * 1024, 0);
  if (bytes > LIMITS.testGitBytes) throw new Rejection('tooLarge', 'it is too large; add --include .git');
  return bytes > LIMITS.testGitContentBytes ? ['--filter=blob:none'] : [];
}

/** Returns the folder for the packs. A new folder is begun from time to time, so that packs do not pile up. */
async function openPackCache({ folder, scratch, env }: GitHistoryRequest, filter: readonly string[]): Promise<string> {
  // Only a shallow clone has this file.
  const shallow = await readFile(join(scratch, 'shallow'), 'utf8').catch(() => '');
  const key = [folder, filter, shallow, Math.floor(Date.now() / LIMITS.testDependenciesTtlMs)];
  const cache = join(userCache(env, 'test-git'), hash('sha256', JSON.stringify(key)).slice(0, 24));
  // Without a usable cache, the packs are made for this run alone.
  return await openCacheEntry(cache).catch(() => scratch);
}
