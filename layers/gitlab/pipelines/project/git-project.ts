import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { askGit, git, gitPaths } from '../../../../node/client/git.ts';
import type { RepositoryFiles } from '../config/config.ts';
import { reject } from '../config/problem.ts';

export interface Revision {
  /** A version is a ref, `~latest`, or the beginning of a released version, as `1` or `1.2`. */
  readonly kind: 'ref' | 'version';
  readonly name: string;
}

interface Fetch {
  readonly url: string;
  /** The path of the project. Messages use it, because the URL may contain a password. */
  readonly path: string;
  /** An empty folder, which must exist for as long as the repository is read. */
  readonly folder: string;
  readonly signal: AbortSignal;
  readonly ambiguousRefs: AmbiguousRefs;
}

/**
 * What becomes of a name that is both a branch and a tag. Git takes the tag, which any writer may be able to push even
 * if the branch is protected.
 */
export type AmbiguousRefs = 'takeTag' | 'refuse';

/** Matches a ref that git cannot mistake for an option, a refspec or an expression. */
const PLAIN_REF = /^(?![-+])(?!.*(?:\.\.|@\{))[^\p{Cc} ~^:?*[\\]+$/u;
/** Matches the names that git never looks up among branches and tags. */
const UNAMBIGUOUS = /^(?:HEAD|[\da-f]{40}|[\da-f]{64})$/i;
const RELEASE = /^v?\d+\.\d+\.\d+$/;

/**
 * Fetches one commit, without the files that are too big to be included.
 * @throws Rejection
 */
export async function fetchProject(fetch: Fetch, revision: Revision): Promise<RepositoryFiles> {
  const { url, path, folder, signal, ambiguousRefs } = fetch;
  const timeout = AbortSignal.timeout(LIMITS.pipelineFetchMs);
  const run = (...args: string[]): Promise<Buffer> => git(folder, args, { signal: AbortSignal.any([signal, timeout]) });
  try {
    await run('init', '--quiet', '--bare', '--template=');
    await run('remote', 'add', '--', 'origin', url);
    const settings = await networkSettings(folder);
    const ref = await resolveRef(revision, () => run(...settings, 'ls-remote', '--refs', '--tags', 'origin'));
    const filter = `--filter=blob:limit=${LIMITS.pipelineFileBytes + 1}`;
    const isAsGiven = ambiguousRefs === 'takeTag' || UNAMBIGUOUS.test(ref);
    const wanted = isAsGiven ? ref : fullNameOf(ref, await run(...settings, 'ls-remote', '--refs', 'origin', ref));
    await run(
      ...settings,
      'fetch',
      '--quiet',
      '--depth=1',
      '--no-tags',
      '--no-auto-gc',
      filter,
      '--',
      'origin',
      wanted,
    );
    return await openCommit(folder, ref, ['FETCH_HEAD']);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    const reason = timeout.aborted ? `it took more than ${LIMITS.pipelineFetchMs} ms (pipelineFetchMs)` : error.message;
    reject(`project \`${path}\` could not be fetched: ${reason}`);
  }
}

/**
 * Returns the one ref that a name can mean. Fetching that name instead could get a tag that has appeared since.
 * @param listed the output of `ls-remote` for the name
 */
function fullNameOf(name: string, listed: Buffer): string {
  const meanings = [name, `refs/${name}`, `refs/tags/${name}`, `refs/heads/${name}`];
  const [first, second] = meanings.filter((ref) => listed.includes(`\t${ref}\n`));
  if (first === undefined) reject(`reference \`${name}\` does not exist`);
  if (second !== undefined && first !== name)
    reject(`\`${name}\` can mean ${first} or ${second}: delete one, or use the full name`);
  return first;
}

/**
 * Opens a commit of a local clone.
 * @throws Rejection
 */
export async function openClone(folder: string, revision: Revision): Promise<RepositoryFiles> {
  const ref = await resolveRef(revision, () => git(folder, ['for-each-ref']));
  return openCommit(folder, ref, [ref, `origin/${ref}`]);
}

/**
 * Returns the git options that disable redirects, which could lead to a host that is not allowed, and that keep ssh
 * from prompting on the terminal.
 */
async function networkSettings(folder: string): Promise<readonly string[]> {
  const hasOwnSsh = 'GIT_SSH' in process.env || (await askGit(folder, ['config', 'core.sshCommand'])) !== null;
  return ['-c', 'http.followRedirects=false', ...(hasOwnSsh ? [] : ['-c', 'core.sshCommand=ssh -o BatchMode=yes'])];
}

/** Resolves a revision to a ref. Git cannot list the releases in GitLab's catalog, so version tags are used instead. */
async function resolveRef({ kind, name }: Revision, listRefs: () => Promise<Buffer>): Promise<string> {
  if (kind === 'ref' || !/^(?:~latest|\d+(?:\.\d+)?)$/.test(name)) {
    return PLAIN_REF.test(name) ? name : reject(`\`${name}\` is not a valid reference`);
  }
  const tags = (await listRefs()).toString().match(/(?<=\trefs\/tags\/).+/g) ?? [];
  const numbersOf = (tag: string): string => tag.replace(/^v/, '');
  const [newest] = tags
    .filter((tag) => RELEASE.test(tag) && (name === '~latest' || numbersOf(tag).startsWith(`${name}.`)))
    .toSorted((a, b) => numbersOf(b).localeCompare(numbersOf(a), 'en', { numeric: true }));
  return newest ?? (name === '~latest' ? reject('`~latest` needs a tag such as 1.0.0') : name);
}

async function openCommit(folder: string, ref: string, candidates: readonly string[]): Promise<RepositoryFiles> {
  const found = await Promise.all(
    candidates.map((candidate) => askGit(folder, ['rev-parse', '--verify', `${candidate}^{commit}`])),
  );
  const sha =
    found.find((candidate) => candidate !== null) ?? reject(`reference \`${ref}\` does not exist in ${folder}`);
  const blobs = new Map<string, string>();
  for (const entry of await gitPaths(folder, ['ls-tree', '-r', '-z', sha])) {
    const [, id, path] = /^\d+ blob (\w+)\t(.+)$/s.exec(entry) ?? [];
    if (id !== undefined && path !== undefined) blobs.set(path, id);
  }
  return {
    commit: { sha, ref },
    paths: async () => [...blobs.keys()].toSorted(),
    async read(path) {
      const id = blobs.get(path);
      return id === undefined ? null : readBlob(folder, id, path);
    },
  };
}

async function readBlob(folder: string, id: string, path: string): Promise<Uint8Array> {
  // All protocols are forbidden, because git would otherwise now fetch a file that the filter left out.
  const size = await askGit(folder, ['-c', 'protocol.allow=never', 'cat-file', '-s', id]);
  if (size === null || Number(size) > LIMITS.pipelineFileBytes) {
    reject(`file \`${path}\` was not fetched or has more than ${LIMITS.pipelineFileBytes} bytes (pipelineFileBytes)`);
  }
  return git(folder, ['cat-file', 'blob', id]);
}
