import type { Repository } from '../../../src/content/images/repository.ts';
import type { Answer, Headers } from '../../server/http/requests/route.ts';
import { RegistryError } from './registry-error.ts';
import { type RegistryContext, type RegistryQuery, type RegistryRequest, valueOf } from './registry-request.ts';
import { manifestsOf, repositoriesOf, tagsOf } from './repository.ts';

/** Many clients do not continue a list, so a page is long. */
const ITEMS_PER_PAGE = 10_000;

export async function listTags(
  { core }: RegistryContext,
  repository: Repository,
  { query }: RegistryRequest,
): Promise<Answer> {
  const all = await core.state.read('linearizable', (state) => {
    const tags = new Set(tagsOf(state, repository).map(({ tag }) => tag));
    if (tags.size === 0 && manifestsOf(state, repository).next().done === true) {
      throw new RegistryError('NAME_UNKNOWN', 'there is no such repository');
    }
    return tags;
  });
  const { items: tags, headers } = pageOf(all, query, `/v2/${repository.name}/tags/list`);
  return { kind: 'json', status: 200, body: { name: repository.name, tags }, headers };
}

/** Lists the names of all repositories. It is not in the specification, but many clients know it from Docker. */
export async function listRepositories({ core }: RegistryContext, query: RegistryQuery): Promise<Answer> {
  const { items: repositories, headers } = pageOf(
    await core.state.read('linearizable', repositoriesOf),
    query,
    '/v2/_catalog',
  );
  return { kind: 'json', status: 200, body: { repositories }, headers };
}

/** Those after `last`, at most `n`, with the header that names the next page. */
function pageOf(
  all: ReadonlySet<string>,
  query: RegistryQuery,
  path: string,
): { readonly items: readonly string[]; readonly headers: Headers } {
  const limit = Math.min(countOf(valueOf(query, 'n')), ITEMS_PER_PAGE);
  const last = valueOf(query, 'last');
  const following = [...all].filter((item) => last === null || item > last).toSorted();
  const items = following.slice(0, limit);
  const next = items.length < following.length ? items.at(-1) : undefined;
  return { items, headers: next === undefined ? {} : nextPage(path, { n: String(limit), last: next }) };
}

function countOf(text: string | null): number {
  if (text === null) return ITEMS_PER_PAGE;
  if (/^\d+$/.test(text)) return Number(text);
  throw new RegistryError('UNSUPPORTED', 'n must be a number');
}

export function nextPage(path: string, query: Readonly<Record<string, string>>): Headers {
  return { link: `<${path}?${new URLSearchParams(query).toString()}>; rel="next"` };
}
