import { newId } from '../../../node/platform/new-id.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { formatCount } from '../../../src/api/wording/format.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ClusterState, Command } from '../../../src/state/index.ts';
import { OVERALL_CONTEXT } from '../rules/forges/commit-statuses.ts';
import type { ListedRefs } from '../rules/forges/list-refs.ts';
import {
  hasMoved,
  headKey,
  parseRef,
  refOfPullRequest,
  type RefPosition,
  type RepositoryHead,
  type Repository,
} from '../rules/forges/repository.ts';
import { isOfForge } from '../rules/forges/repository-event.ts';
import { refuseMoreRefs } from '../state/repository-commands.ts';
import { findUntestedRefs } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import { type ForgeClient, nullIfMissing } from './forge-client.ts';
import type { ForgeContext } from './forge-context.ts';
import { positionOfPullRequest } from './look-at-ref.ts';
import { OutsideFailure } from './outside-requests.ts';

export type Refs = ReadonlyMap<string, RefPosition & Pick<RepositoryHead, 'isProtected'>>;

export const BRANCHES_AND_TAGS = ['refs/heads/', 'refs/tags/'];

/** The events that one comparison makes, so that deliveries still have room. The next comparison finds the others. */
const EVENTS_AT_ONCE = LIMITS.repositoryBacklog / 2;

const READS_AT_ONCE = 8;

const POLLED = { kind: 'receiveRepositoryEvent', cause: 'poll', commit: null } as const;

/**
 * Compares all refs of a repository with the forge, and makes an event of each difference. If connecting was interrupted
 * before it had recorded the refs, this only records them, so that old commits start nothing.
 * @throws OutsideFailure
 */
export async function compareRefs(
  context: ForgeContext,
  repository: Repository,
  current: Refs,
  signal: AbortSignal,
): Promise<void> {
  const { id } = repository;
  const { repositories, repositoryHeads, repositoryEvents } = context.replica.state.of(GitlabTables);
  // Connecting may have ended during the request, and then the answer may contain a push that has followed it.
  if (repositories.get(id)?.knowsRefs !== true)
    return await recordRefs(
      context,
      id,
      await withoutGreenRequests(context.forges.clientOf(repository), current, signal),
    );
  await skipImportedTags(context, repository, current);
  const heads = repositoryHeads.by.repository.of(id).from();
  const known = new Map(heads.map((head) => [head.ref, head]));
  // Without room for its head, a new ref would fail again in every comparison. Its delivery has shown the reason.
  const hasRoom = refuseMoreRefs(context.replica.state, repository, 1) === null;
  const moved = [...current].filter(([ref, at]) => (hasRoom || known.has(ref)) && hasMoved(known.get(ref), at));
  const untested = findUntestedRefs(context.replica.state, id).map(({ ref }) => ref);
  const changed = new Set([
    ...inOrderOfRelease(moved.map(([ref]) => ref)),
    ...known.keys().filter((ref) => !current.has(ref)),
    ...untested,
  ]);
  // Otherwise each comparison would add an event for a ref about which the forge does not answer.
  for (const event of repositoryEvents.by.received.of(id).from())
    if (isOfForge(event) && event.restartedBy === undefined) changed.delete(event.ref ?? '');
  // The event of a branch waits for deliveries, and must not take in the pushes that follow meanwhile.
  const commitOf = (ref: string): string | null =>
    (parseRef(ref).kind === 'branch' ? current.get(ref)?.commit : null) ?? null;
  const events = [...changed]
    .slice(0, EVENTS_AT_ONCE)
    .map((ref) => ({ ...POLLED, id, event: newId(), ref, commit: commitOf(ref) }));
  if (events.length > 0) await propose(context, events);
}

/** Puts the tags last, in the order of their versions, so that the newest one deploys last after an outage. */
export function inOrderOfRelease(refs: readonly string[]): readonly string[] {
  const isTag = (ref: string): boolean => parseRef(ref).kind === 'tag';
  // A comma sorts between a hyphen and a dot, which puts `v1-rc` before `v1`, and `v1.1` after it.
  const tags = refs.filter(isTag).toSorted((a, b) => `${a},`.localeCompare(`${b},`, 'en', { numeric: true }));
  return [...refs.filter((ref) => !isTag(ref)), ...tags];
}

/**
 * Returns why the new and moved ones among these tags must start no pipeline, or null if they may. Their pipelines would release
 * old versions if they are so many that they come from an import, or if the cluster was restored.
 */
export function whyTagsAreSkipped(state: ClusterState, repository: Repository, refs: Refs): string | null {
  const { length } = [...refs].filter(([ref, { commit }]) => isChangedTag(state, repository, ref, commit));
  if (repository.isRestored && length > 0)
    return `${formatCount(length, 'tag')} from after the restored backup may have run already`;
  if (length <= LIMITS.forgeNewTags) return null;
  return `${length} tags have appeared or moved at once, which is more than ${LIMITS.forgeNewTags} (forgeNewTags)`;
}

/** @param commit null if it is not known, and then any tag counts as changed */
export function isChangedTag(
  state: ClusterState,
  { id: repository }: Repository,
  ref: string,
  commit: string | null,
): boolean {
  const head = state.of(GitlabTables).repositoryHeads.get(headKey({ repository, ref }));
  return parseRef(ref).kind === 'tag' && head?.commit !== commit;
}

/** Records the tags that must start no pipeline. That also ends the state after a restore. */
async function skipImportedTags(context: ForgeContext, repository: Repository, current: Refs): Promise<void> {
  const { id, isRestored } = repository;
  const { state } = context.replica;
  const hasRoom = refuseMoreRefs(state, repository, 1) === null;
  const canRecord = (ref: string): boolean =>
    hasRoom || state.of(GitlabTables).repositoryHeads.has(headKey({ repository: id, ref }));
  const tags = new Map(
    [...current].filter(([ref, { commit }]) => canRecord(ref) && isChangedTag(state, repository, ref, commit)),
  );
  const ignored = whyTagsAreSkipped(state, repository, tags);
  if (ignored !== null || isRestored) await recordRefs(context, id, tags, 'replace');
  if (ignored !== null) await propose(context, [{ ...POLLED, id, event: newId(), ref: null, ignored }]);
}

/**
 * Returns the open pull requests, and then these branches and tags. A push must find the pull requests of its branch.
 * @throws OutsideFailure
 */
export async function withPullRequests(
  forge: ForgeClient,
  commits: ListedRefs['commits'],
  signal: AbortSignal,
): Promise<Refs> {
  const requests = await forge.openPullRequests(signal);
  const refs = new Map<string, RefPosition>();
  for (const request of requests) {
    const position = positionOfPullRequest(request, commits);
    if (position !== null) refs.set(refOfPullRequest(request.number), position);
  }
  for (const [ref, commit] of commits) refs.set(ref, { commit });
  return refs;
}

/**
 * Returns the refs without the pull requests that are green from an earlier connection. That may be only the result of
 * their branch, so the first comparison must take them for new.
 * @throws OutsideFailure
 */
export async function withoutGreenRequests(forge: ForgeClient, refs: Refs, signal: AbortSignal): Promise<Refs> {
  const kept = new Map(refs);
  const requests = refs.entries().filter(([, { branches }]) => branches !== undefined);
  // All readers take their next request from the one iterator.
  const read = async (): Promise<void> => {
    for (const [ref, { commit }] of requests) {
      const shown = await forge.statusesOf(commit, signal).catch(nullIfMissing);
      if (shown?.some(({ context, state }) => context === OVERALL_CONTEXT && state === 'success')) kept.delete(ref);
    }
  };
  await Promise.all(Array.from({ length: READS_AT_ONCE }, read));
  return kept;
}

/**
 * Records refs as known, without starting their pipelines.
 * @param known what becomes of those that already have a head
 * @throws OutsideFailure
 */
export async function recordRefs(
  context: ForgeContext,
  id: string,
  refs: Refs,
  known: 'keep' | 'replace' = 'keep',
): Promise<void> {
  const all = Array.from(refs, ([ref, position]) => ({ ref, ...position }));
  do {
    const heads = all.splice(0, LIMITS.listMax);
    await propose(context, [{ kind: 'noteRepositoryRefs', id, heads, known, isComplete: all.length === 0 }]);
  } while (all.length > 0);
}

async function propose({ replica }: ForgeContext, commands: readonly Command[]): Promise<void> {
  const refusal = (await replica.propose(SYSTEM, commands)).find((result) => !result.ok);
  if (refusal !== undefined) throw new OutsideFailure(refusal.message);
}
