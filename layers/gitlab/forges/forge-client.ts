import { z } from 'zod';
import type { HttpAnswer } from '../../../node/platform/http/http-answer.ts';
import type { HttpRequest } from '../../../node/platform/http/http-transport.ts';
import { VERSION } from '../../../node/platform/version.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import type { CommitStatus, ShownStatus } from '../rules/forges/commit-statuses.ts';
import { type PullRequest, pullRequestSchema } from '../rules/forges/pull-request.ts';
import { type ListedRefs, listRefsRequest, parseListedRefs } from '../rules/forges/list-refs.ts';
import { nameOfRepository, type RepositoryAddress, serverOfRepository } from '../rules/forges/repository.ts';
import { AnswerTooLarge, OutsideFailure, OutsideRequests } from './outside-requests.ts';

/** The largest page that Gitea serves by default. */
const PAGE_SIZE = 50;
const PAGES_MAX = 40;

const repositorySchema = z.object({
  id: z.number(),
  html_url: z.string(),
  default_branch: z.string(),
  empty: z.boolean().nullish(),
  mirror: z.boolean().nullish(),
  has_pull_requests: z.boolean().nullish(),
  object_format_name: z.string().nullish(),
  permissions: z.object({ push: z.boolean().nullish() }).nullish(),
});
const comparisonSchema = z.object({ total_commits: z.number() });
const hooksSchema = z.array(z.object({ id: z.number(), config: z.object({ url: z.string().nullish() }) }));
/** Gitea has the state of a status in `status`. */
const combinedStatusSchema = z.object({
  statuses: z
    .array(
      z.object({
        context: z.string(),
        state: z.string().nullish(),
        status: z.string().nullish(),
        description: z.string().nullish(),
      }),
    )
    .nullish(),
});

export type RepositoryFacts = z.infer<typeof repositorySchema>;

/**
 * Calls the API and the git server of one repository. Gitea and Forgejo have copied these parts of GitHub's API, so the
 * three differ only in details. All methods throw `OutsideFailure`.
 */
export class ForgeClient {
  readonly #address: RepositoryAddress;
  readonly #token: string;
  readonly #requests: OutsideRequests;

  constructor(address: RepositoryAddress, token: string) {
    this.#address = address;
    this.#token = token;
    this.#requests = new OutsideRequests([address.url, apiUrlOf(address)], address.ca);
  }

  describe(signal: AbortSignal): Promise<RepositoryFacts> {
    return this.#read('', repositorySchema, signal);
  }

  /** Checks that the name still stands for the repository that was connected. After a rename, anyone can take it. */
  async expectSameRepository(signal: AbortSignal): Promise<RepositoryFacts> {
    const { ownId } = this.#address;
    const facts = await this.describe(signal);
    if (ownId === undefined || String(facts.id) === ownId) return facts;
    throw new OutsideFailure('another repository has taken its name: connect it again under its present name');
  }

  /** Returns the refs whose names begin with one of the prefixes. */
  async listRefs(prefixes: readonly string[], signal: AbortSignal): Promise<ListedRefs> {
    const { object_format_name: format } = await this.expectSameRepository(signal);
    const headers = { 'content-type': 'application/x-git-upload-pack-request', 'git-protocol': 'version=2' };
    const request = {
      method: 'POST',
      headers,
      body: listRefsRequest(prefixes, format === 'sha256' ? format : 'sha1'),
      signal,
    } as const;
    const body = await this.#requests.call(this.#gitUrl('git-upload-pack'), this.#forGit(request));
    const refs = parseListedRefs(body);
    if (refs === null) throw new OutsideFailure('the answer of the forge is no list of refs in version 2 of git');
    return refs;
  }

  /** Sends a request of a git client that fetches, and returns the answer whatever its status. */
  forwardFetch(
    path: 'info/refs?service=git-upload-pack' | 'git-upload-pack',
    request: HttpRequest,
  ): Promise<HttpAnswer> {
    return this.#requests.open(this.#gitUrl(path), this.#forGit(request));
  }

  /** @param mayBeUnrecorded set if git has just listed the branch. Gitea's API knows a new one a moment later. */
  async isProtected(branch: string, signal: AbortSignal, mayBeUnrecorded = false): Promise<boolean> {
    const path = `/branches/${branch.split('/').map(encodeURIComponent).join('/')}`;
    const found = await this.#read(path, z.object({ protected: z.boolean() }), signal).catch(nullIfMissing);
    if (found === null && mayBeUnrecorded) throw new OutsideFailure('the forge does not know a new branch yet');
    return found?.protected === true;
  }

  /** Returns whether a commit is known to contain an earlier one. */
  async contains(commit: string, earlier: string, signal: AbortSignal): Promise<boolean> {
    const countAdded = async (base: string, head: string): Promise<number | null> => {
      const path = `/compare/${base}...${head}?files=false&verification=false`;
      const found = await this.#read(path, comparisonSchema, signal).catch(nullIfMissing).catch(nullIfTooLarge);
      return found?.total_commits ?? null;
    };
    // Gitea counts no commit in either direction if the two have no common history.
    return (await countAdded(commit, earlier)) === 0 && (await countAdded(earlier, commit)) !== 0;
  }

  /** Returns a pull request, or null unless it is open. As in the list, one that is too large counts as closed. */
  async openPullRequest(number: number, signal: AbortSignal): Promise<PullRequest | null> {
    const found = await this.#read(`/pulls/${number}`, pullRequestSchema, signal).catch(async (error: unknown) => {
      if (!isMissing(error)) return nullIfTooLarge(error);
      // A token that may not see pull requests gets the same answer, and then this fails.
      await this.#listPullRequests('per_page=1&limit=1', signal).catch(nullIfTooLarge);
      return null;
    });
    return found?.state === 'open' ? found : null;
  }

  openPullRequests(signal: AbortSignal): Promise<readonly PullRequest[]> {
    return readPages((page) => this.#listPullRequests(page, signal));
  }

  /** Gitea answers with 404 if the repository can have no pull requests, and also if the token may not see them. */
  async #listPullRequests(page: string, signal: AbortSignal): Promise<readonly PullRequest[]> {
    const list = (): Promise<readonly PullRequest[] | null> =>
      this.#read(`/pulls?state=open&${page}`, z.array(pullRequestSchema), signal).catch(nullIfMissing);
    const listed = await list();
    if (listed !== null) return listed;
    const { empty, mirror, has_pull_requests: hasPullRequests } = await this.describe(signal);
    if (empty || mirror || hasPullRequests === false) return [];
    // The repository may have got its first commit meanwhile.
    const again = await list();
    if (again === null) throw new OutsideFailure('the user of the token may not read pull requests');
    return again;
  }

  /** Returns the latest status of each context. */
  async statusesOf(commit: string, signal: AbortSignal): Promise<readonly ShownStatus[]> {
    const statuses = await readPages(async (page) => {
      const combined = await this.#read(`/commits/${commit}/status?${page}`, combinedStatusSchema, signal);
      return combined.statuses ?? [];
    });
    return statuses.map(({ context, state, status, description }) => ({
      context,
      state: state ?? status ?? '',
      description: description ?? '',
    }));
  }

  async postStatus(commit: string, status: CommitStatus, clusterUrl: string, signal: AbortSignal): Promise<void> {
    const { context, state, description, page } = status;
    const content = { context, state, description, target_url: `${clusterUrl}/ui/${page}` };
    await this.#call('POST', `/statuses/${commit}`, signal, content);
  }

  /** Deletes the webhooks whose URL ends with this path, whichever address of the cluster they have. */
  async deleteWebhooks(path: string, signal: AbortSignal): Promise<void> {
    const hooks = await readPages((page) => this.#read(`/hooks?${page}`, hooksSchema, signal));
    for (const { id, config } of hooks)
      if (config.url?.endsWith(path)) await this.#call('DELETE', `/hooks/${id}`, signal);
  }

  async createWebhook(url: string, secret: string, signal: AbortSignal): Promise<void> {
    await this.#call('POST', '/hooks', signal, {
      ...(this.#address.forge === 'github' ? { name: 'web' } : { type: 'gitea' }),
      active: true,
      events: ['push', 'delete', 'pull_request'],
      config: { url, secret, content_type: 'json' },
    });
  }

  async #read<Value>(path: string, schema: z.ZodType<Value>, signal: AbortSignal): Promise<Value> {
    const parsed = schema.safeParse(parseJsonOrNull((await this.#call('GET', path, signal)).toString()));
    if (parsed.success) return parsed.data;
    throw new OutsideFailure(
      `the answer of the forge has an unexpected value at "${parsed.error.issues[0]?.path.join('.')}"`,
    );
  }

  async #call(method: 'GET' | 'POST' | 'DELETE', path: string, signal: AbortSignal, content?: object): Promise<Buffer> {
    const url = new URL(`${apiUrlOf(this.#address)}/repos/${nameOfRepository(this.#address)}${path}`);
    const headers = {
      accept: 'application/json',
      authorization: `token ${this.#token}`,
      'user-agent': `quorate/${VERSION}`,
      ...(content && { 'content-type': 'application/json' }),
    };
    const body = content && { body: Buffer.from(JSON.stringify(content)) };
    return await this.#requests.call(url, { method, headers, ...body, signal });
  }

  #gitUrl(path: string): URL {
    return new URL(`${this.#address.url}.git/${path}`);
  }

  #forGit(request: HttpRequest): HttpRequest {
    const authorization = `Basic ${Buffer.from(`x-access-token:${this.#token}`).toString('base64')}`;
    return { ...request, headers: { 'user-agent': `git/quorate-${VERSION}`, ...request.headers, authorization } };
  }
}

function apiUrlOf({ forge, url }: RepositoryAddress): string {
  const server = serverOfRepository({ url });
  if (forge === 'gitea') return `${server}/api/v1`;
  return server === 'https://github.com' ? 'https://api.github.com' : `${server}/api/v3`;
}

/** Reads the pages of a list. An item that is too large is left out, because any reader of a repository can write one. */
async function readPages<Item>(read: (query: string) => Promise<readonly Item[]>): Promise<readonly Item[]> {
  // GitHub has the size of a page in `per_page`, and Gitea in `limit`.
  const readPage = (size: number, page: number): Promise<readonly Item[] | null> =>
    read(`per_page=${size}&limit=${size}&page=${page}`).catch(nullIfTooLarge);
  const all: Item[] = [];
  for (let page = 1; page <= PAGES_MAX; page += 1) {
    const items = await readPage(PAGE_SIZE, page);
    all.push(...(items ?? []));
    if (items !== null && items.length < PAGE_SIZE) break;
    for (let at = 1; items === null && at <= PAGE_SIZE; at += 1) {
      const single = await readPage(1, (page - 1) * PAGE_SIZE + at);
      if (single?.length === 0) return all;
      all.push(...(single ?? []));
    }
  }
  return all;
}

function nullIfTooLarge(error: unknown): null {
  if (error instanceof AnswerTooLarge) return null;
  throw error;
}

export function nullIfMissing(error: unknown): null {
  if (isMissing(error)) return null;
  throw error;
}

function isMissing(error: unknown): boolean {
  return error instanceof OutsideFailure && error.status === 404;
}
