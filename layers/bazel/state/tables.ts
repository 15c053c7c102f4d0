import { jobOfPrincipal } from '../../../src/access/auth.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { holderOf } from '../../../src/base/shares.ts';
import { compareText } from '../../../src/base/text.ts';
import { LIST_INDEXES, ProjectTable, type IndexRules } from '../../../src/state/layer.ts';
import { compareStarts, type Invocation, invocationState } from '../rules/invocation.ts';

declare module '../../../src/state/tables/layer-types.ts' {
  interface LayerTables {
    readonly bazel: BazelTables;
  }
}

/** The indexes of builds. Lists are ordered by start time, because tools choose the ids, which have no useful order. */
const INVOCATION_INDEXES = {
  all: { ...LIST_INDEXES.all, compare: compareStarts },
  project: { ...LIST_INDEXES.project, compare: compareStarts },
  idEnd: { ...LIST_INDEXES.idEnd, compare: compareStarts },
  idStart: { termOf: ({ id }) => startOfId(id), compare: compareStarts },
  state: { termOf: invocationState, compare: compareStarts },
  job: { termOf: ({ owner }) => jobOfPrincipal(owner), compare: compareStarts },
  /** The builds in the order in which they give way. */
  leaving: { termOf: ({ project }) => holderOf(project), compare: compareEvictionOrder },
} satisfies IndexRules<Invocation>;

export class BazelTables {
  readonly invocations = new ProjectTable<'invocation', Invocation>('invocation', {
    nameOf: ({ id, project }) => ({ name: id, project }),
    counts: [{ limit: 'invocations', projectOf: ({ project }) => project }],
    expiresAt: ({ changedAt }) => changedAt + LIMITS.invocationTtlMs,
    isHistory: true,
  }).withIndexes(INVOCATION_INDEXES);
}

/** Returns the key of an id in the index `idStart`: the shortest prefix that `beginsId` accepts. */
export function startOfId(id: string): string {
  return id.slice(0, 4);
}

/** Orders builds as they give way: the least recently updated one first. */
export function compareEvictionOrder(a: Invocation, b: Invocation): number {
  return a.changedAt - b.changedAt || compareText(a.id, b.id) || compareText(a.project, b.project);
}
