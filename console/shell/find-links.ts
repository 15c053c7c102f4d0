import type { Scope } from '../../src/access/grants.ts';
import { inWords } from '../../src/api/wording/format.ts';
import { isUuidEnd, type ObjectKind, shortId } from '../../src/base/object-names.ts';
import { sleep } from '../../src/async/sleep.ts';
import { type ObjectMatch, CANDIDATES_SHOWN, findNumbered, findObjects } from '../../src/client/find-objects.ts';
import { pipelineLabel } from '../../src/api/wording/pipeline-number.ts';
import { client } from '../api/client.ts';
import { can, canSomewhere } from '../api/user.ts';
import { pathTo } from '../routing/location.ts';

export type Link = readonly [title: string, href: string];

interface SearchedKind {
  readonly kind: ObjectKind;
  readonly noun: string;
  readonly scope?: Scope;
  readonly hrefOf: (candidate: ObjectMatch) => string;
}

const TYPING_PAUSE_MS = 250;

/**
 * The kinds of objects that are searched, in the order of their links: a pipeline precedes its group, and a machine its
 * member. A kind without a `scope` belongs to a project.
 */
const SEARCHED_KINDS: readonly SearchedKind[] = [
  { kind: 'job', noun: 'Job', hrefOf: ({ id }) => pathTo(['jobs', id]) },
  { kind: 'pipeline', noun: 'Pipeline', hrefOf: ({ id }) => pathTo(['pipelines', id]) },
  { kind: 'test run', noun: 'Test run', hrefOf: ({ id }) => pathTo(['tests', id]) },
  { kind: 'build', noun: 'Build', hrefOf: ({ id, project }) => pathTo(['builds', id], { project }) },
  { kind: 'group', noun: 'Group', hrefOf: ({ id }) => pathTo(['groups', id]) },
  { kind: 'runner', noun: 'Machine', scope: 'runners:read', hrefOf: ({ id }) => pathTo(['machines', id]) },
  { kind: 'member', noun: 'Member', scope: 'cluster:read', hrefOf: () => pathTo(['members']) },
  { kind: 'token', noun: 'Token', scope: 'tokens:write', hrefOf: () => pathTo(['tokens']) },
];

/** Returns links to the objects for which the command line would accept the text as an id or name. */
export async function findLinks(text: string, signal: AbortSignal): Promise<readonly Link[]> {
  await sleep(TYPING_PAUSE_MS, { signal });
  const kinds = SEARCHED_KINDS.filter(({ scope }) => (scope === undefined ? canSomewhere('jobs:read') : can(scope)))
    // Jobs are looked up only by id, because many jobs share a name. The paged job list searches by name.
    .filter(({ kind }) => kind !== 'job' || isUuidEnd(text));
  const found = kinds.map(async ({ kind, noun, hrefOf }) =>
    (await findObjects(client, kind, text, { signal }))
      .slice(0, CANDIDATES_SHOWN)
      .map((one): Link => [
        `${noun} ${shortId(one.id)} ${one.name ?? ''} (${one.state.replace(/^\w+$/, inWords)})`,
        hrefOf(one),
      ]),
  );
  const [numbered, ...others] = await Promise.all([
    canSomewhere('jobs:read') ? findNumbered(client, text, { signal }) : [],
    ...found,
  ]);
  const pipelines = numbered.map((one): Link => [`Pipeline ${pipelineLabel(one)}`, pathTo(['pipelines', one.id])]);
  return [...pipelines, ...others.flat().filter(([, href]) => !pipelines.some((one) => one[1] === href))];
}
