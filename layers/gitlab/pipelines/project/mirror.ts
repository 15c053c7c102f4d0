import { glob, mkdir, readdir, rm } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { git, type GitOptions, parseRemote } from '../../../../node/client/git.ts';
import { errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import { nameOfRepository, serverOfRepository } from '../../rules/forges/repository.ts';
import type { Preparation } from '../../rules/forges/preparation.ts';
import type { InvalidConfig } from '../config/problem.ts';
import { commitOf } from './checkout.ts';
import { GitSnapshot } from './snapshot.ts';
import { submoduleName } from './submodule-name.ts';

// The job that prepares an event fetches into a bare repository, its mirror, which later jobs on its machine use again.

/** The error for a fetch that may succeed later. */
export class ForgeUnreachable extends Error {}

/**
 * Returns whether the message of a failed fetch says that the server has failed, and may answer later. A host that cannot
 * be reached at all does not count, because a wrong address would hold up its branch through all retries.
 */
function namesServerError(message: string): boolean {
  return /(?:returned error:|RPC failed; HTTP|HTTP status) (?:5\d\d|429)\b|Empty reply from server/.test(message);
}

/** Returns whether a configuration is invalid because the server of one of its includes has failed. */
export function lacksServer({ problems }: InvalidConfig): boolean {
  return problems.some(({ message }) => namesServerError(message));
}

/** Why submodules could not be fetched, by their paths in the project. */
export type SubmoduleProblems = ReadonlyMap<string, string>;

const BRANCHES_AND_TAGS = ['+refs/heads/*:refs/remotes/origin/*', '+refs/tags/*:refs/tags/*'];
/** The ref that keeps the latest commit that was fetched by its id, so that the next fetch builds on it. */
const FETCHED_REF = 'refs/quorate/fetched';
const SETTINGS = [
  // A submodule may name any URL, including one that runs a program or reads a folder.
  'protocol.allow=never',
  'protocol.http.allow=always',
  'protocol.https.allow=always',
  'protocol.version=2',
  'gc.autoDetach=false',
  'maintenance.autoDetach=false',
  'core.hooksPath=/dev/null',
].flatMap((setting) => ['-c', setting]);
const FETCH = [...SETTINGS, 'fetch', '--quiet', '--no-tags', '--no-recurse-submodules'];

/**
 * Returns the variables with which git reaches the connected repositories through the cluster.
 * @param node the URL of a node, and the token of the job
 */
export function gitVariablesFor(
  { event, readable }: Pick<Preparation, 'event' | 'readable'>,
  node: { readonly url: string; readonly token: string },
): Readonly<Record<string, string>> {
  const proxy = `${node.url}/git/${event}/`;
  const settings = [
    [`http.${proxy}.extraHeader`, `Authorization: Bearer ${node.token}`],
    [`http.${proxy}.proxy`, ''],
    ...readable.flatMap((url) => {
      const name = nameOfRepository({ url });
      // Included projects are fetched by their paths in lower case.
      const spellings = new Set([url, `${serverOfRepository({ url })}/${name.toLowerCase()}`]);
      return Array.from(spellings, (spelling) => [`url.${proxy}${name}.insteadOf`, `${spelling}.git`]);
    }),
  ];
  const variables = settings.flatMap(([key = '', value = ''], at) => [
    [`GIT_CONFIG_KEY_${at}`, key] as const,
    [`GIT_CONFIG_VALUE_${at}`, value] as const,
  ]);
  return { ...Object.fromEntries(variables), GIT_CONFIG_COUNT: String(settings.length) };
}

/**
 * Fetches the branches and tags of a repository, the commit of an event, and its submodules.
 * @returns why submodules are missing. Only the jobs that ask for those fail.
 * @throws ForgeUnreachable; Rejection if the forge lacks the commit
 */
export async function updateMirror(
  folder: string,
  { url, commit, readable, predefined }: Pick<Preparation, 'url' | 'commit' | 'readable' | 'predefined'>,
): Promise<SubmoduleProblems> {
  await mkdir(folder, { recursive: true });
  // Only one job uses a mirror at a time, so any lock is that of a job that was killed.
  for await (const lock of glob(['*.lock', 'refs/**/*.lock'], { cwd: folder }))
    await rm(join(folder, lock), { force: true });
  const fetchAll = async (): Promise<void> => {
    await initialize(folder, url, commit);
    await git(folder, [...FETCH, '--prune', 'origin', ...BRANCHES_AND_TAGS]);
    await fetchCommit(folder, commit);
  };
  try {
    await fetchAll();
  } catch {
    await expectReachable(folder, url);
    // The mirror may be damaged.
    for (const name of await readdir(folder)) await rm(join(folder, name), { recursive: true });
    await fetchAll().catch((error: unknown) => {
      throw commitIsRefused(error) ? error : new ForgeUnreachable(errorMessage(error));
    });
  }
  // After a force push, no ref leads to the commit before it.
  const before = predefined['CI_COMMIT_BEFORE_SHA'] ?? '';
  if (!/^0*$/.test(before)) {
    // If the forge no longer has that commit, planning warns of the missing base.
    await fetchCommit(folder, before).catch((error: unknown) => {
      if (!commitIsRefused(error)) throw new ForgeUnreachable(errorMessage(error));
    });
  }
  return await fetchSubmodules({ folder, path: '', url, commit }, readable);
}

interface Source {
  /** The bare repository. */
  readonly folder: string;
  /** The path of its files in the project. */
  readonly path: string;
  /** The URL without `.git`. */
  readonly url: string;
  readonly commit: string;
}

async function initialize(folder: string, url: string, commit: string): Promise<void> {
  const format = `--object-format=${commit.length > 40 ? 'sha256' : 'sha1'}`;
  await git(folder, ['init', '--quiet', '--bare', '--template=', format]);
  await git(folder, ['config', 'remote.origin.url', `${url}.git`]);
}

/** Returns the URL of a bare repository's remote, or null if the folder has no such repository. */
async function originOf(folder: string): Promise<string | null> {
  const query = git(folder, ['config', '--file', 'config', 'remote.origin.url']);
  return await query.then(
    (output) => output.toString().trim(),
    () => null,
  );
}

async function fetchCommit(folder: string, commit: string, options?: GitOptions): Promise<void> {
  if ((await commitOf(folder, commit)) !== null) return;
  await git(folder, [...FETCH, 'origin', `+${commit}:${FETCHED_REF}`], options);
}

/** Fetches from a host that is not connected. One that is silent gets less time than one with a long history. */
async function fetchForeignCommit({ folder, commit }: Source): Promise<void> {
  if ((await commitOf(folder, commit)) !== null) return;
  await git(folder, [...SETTINGS, 'ls-remote', 'origin', 'HEAD'], {
    signal: AbortSignal.timeout(LIMITS.pipelineFetchMs),
  });
  await fetchCommit(folder, commit, { signal: AbortSignal.timeout(LIMITS.submoduleFetchMs) });
}

/** @throws ForgeUnreachable */
async function expectReachable(folder: string, url: string): Promise<void> {
  // The command runs outside of the mirror, which may be damaged.
  await git(join(folder, '..'), ['ls-remote', `${url}.git`, 'HEAD']).catch((error: unknown) => {
    throw new ForgeUnreachable(errorMessage(error));
  });
}

function commitIsRefused(error: unknown): boolean {
  return error instanceof Rejection && /not our ref|unadvertised object/.test(error.message);
}

function repositoryIsGone(error: unknown): boolean {
  return error instanceof Rejection && /repository '.*' not found/.test(error.message);
}

/** Fetches the submodules into the folders in which git keeps them. */
async function fetchSubmodules(parent: Source, readable: readonly string[]): Promise<SubmoduleProblems> {
  const snapshot = await GitSnapshot.ofCommit(parent.folder, parent.commit);
  if ((await snapshot.read('.gitmodules')) === null) return new Map();
  const settings = await snapshot.settingsIn('.gitmodules');
  const problems = new Map<string, string>();
  for (const { path, commit } of await snapshot.gitlinks()) {
    const name = submoduleName(settings, path);
    if (name === null || /^(?:\/|\.\/?$)/.test(name) || settings.get(`submodule.${name}.update`) === 'none') continue;
    const written = settings.get(`submodule.${name}.url`) ?? '';
    const address = webAddressOf(written, parent.url);
    const connected = readable.find((url) =>
      isSameRepository(url, address, /^(?:\.\.?\/|https?:)/.test(written) ? 'web' : 'ssh'),
    );
    const folder = join(parent.folder, 'modules', name);
    const source = { folder, path: posix.join(parent.path, path), url: connected ?? address, commit };
    await removeEnclosingRepositories(join(parent.folder, 'modules'), name);
    try {
      // Objects from another address must not hide that this one is wrong.
      if ((await originOf(source.folder)) !== `${source.url}.git`)
        await rm(source.folder, { recursive: true, force: true });
      await mkdir(source.folder, { recursive: true });
      await initialize(source.folder, source.url, commit);
      // Git replaces the longest prefix, and `app.github.io` begins with the address of a connected `app`.
      if (connected === undefined)
        await git(source.folder, ['config', `url.${address}.git.insteadOf`, `${address}.git`]);
      await (connected === undefined ? fetchForeignCommit(source) : fetchCommit(source.folder, commit));
    } catch (error) {
      if (connected !== undefined && namesServerError(errorMessage(error)))
        throw new ForgeUnreachable(errorMessage(error));
      if (connected !== undefined && !repositoryIsGone(error)) await expectReachable(parent.folder, connected);
      await rm(source.folder, { recursive: true, force: true });
      const advice = connected === undefined ? '; if it is private, connect its repository too' : '';
      const problem = `the submodule ${source.path} could not be fetched when the pipeline began${advice}`;
      problems.set(source.path, `${problem}: ${shorten(errorMessage(error))}`);
      continue;
    }
    for (const [inner, problem] of await fetchSubmodules(source, readable)) problems.set(inner, problem);
  }
  return problems;
}

/**
 * Removes the repositories that contain the folder of a submodule. All branches share these folders, and a name such as
 * `lib/objects/90` would damage the submodule `lib` of the others.
 */
async function removeEnclosingRepositories(modules: string, name: string): Promise<void> {
  let folder = modules;
  for (const part of name.split('/').filter(Boolean).slice(0, -1)) {
    folder = join(folder, part);
    if ((await originOf(folder)) !== null) await rm(folder, { recursive: true });
  }
}

/** Returns the URL of a submodule for HTTP, without `.git` and without credentials. */
function webAddressOf(written: string, parent: string): string {
  const remote = parseRemote(/^\.\.?\//.test(written) ? new URL(written, `${parent}/`).href : written);
  return remote === null ? written : `${remote.web}/${remote.path}`;
}

/**
 * Ports and schemes are ignored, because a forge may have several.
 * @param form how the address was written. One for SSH lacks the path below which the forge serves its web pages
 */
function isSameRepository(url: string, address: string, form: 'web' | 'ssh'): boolean {
  const { hostname, pathname } = new URL(url);
  const expected = `${hostname}${form === 'web' ? pathname : `/${nameOfRepository({ url })}`}`;
  const given = URL.parse(address);
  return given !== null && `${given.hostname}${given.pathname}`.toLowerCase() === expected.toLowerCase();
}
