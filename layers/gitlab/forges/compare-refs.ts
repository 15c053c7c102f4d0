import { newId } from '../../../node/platform/new-id.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { formatCount } from '../../../src/api/wording/format.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Command } from '../../../src/state/index.ts';
import { hasMoved, parseRef, refOfPullRequest, type RefPosition, type Repository } from '../rules/forges/repository.ts';
import { refuseMoreRefs } from '../state/repository-commands.ts';
import { findUntestedRequests } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeClient } from './forge-client.ts';
import type { ForgeContext } from './forge-context.ts';
import { positionOfPullRequest } from './look-at-ref.ts';
import { OutsideFailure } from './outside-requests.ts';

type Refs = ReadonlyMap<string, RefPosition>;

/** The events that one comparison makes, so that deliveries still have room. The next comparison finds the others. */
const EVENTS_AT_ONCE = LIMITS.repositoryBacklog / 2;

/**
 * Compares all refs of a repository with the forge, and makes an event of each difference. If connecting was interrupted
 * before it had recorded the refs, this only records them, so that old commits start nothing.
 * @throws OutsideFailure
 */
export async function compareRefs(context: ForgeContext, repository: Repository, signal: AbortSignal): Promise<void> {
  const { id, isRestored } = repository;
  const current = await readRefs(context.forges.clientOf(repository), signal);
  const { repositories, repositoryHeads } = context.replica.state.of(GitlabTables);
  // Connecting may have ended during the request, and then the answer may contain a push that has followed it.
  if (repositories.get(id)?.knowsRefs !== true) return await recordRefs(context, id, current);
  const heads = repositoryHeads.by.repository.of(id).from();
  const known = new Map(heads.map((head) => [head.ref, head]));
  // Without room for its head, a new ref would fail again in every comparison. Its delivery has shown the reason.
  const hasRoom = refuseMoreRefs(context.replica.state, repository, 1) === null;
  const moved = [...current].filter(([ref, at]) => (hasRoom || known.has(ref)) && hasMoved(known.get(ref), at));
  const newTags = new Map(moved.filter(([ref]) => parseRef(ref).kind === 'tag' && !known.has(ref)));
  // So many tags come from an import, and their pipelines would release old versions. So would those of the tags that
  // are newer than a restored backup.
  const skipsTags = isRestored === true || newTags.size > LIMITS.forgeNewTags;
  const common = { kind: 'receiveRepositoryEvent', id, cause: 'poll', commit: null } as const;
  if (skipsTags) await recordRefs(context, id, newTags);
  if (skipsTags && newTags.size > 0) {
    const ignored = isRestored
      ? `${formatCount(newTags.size, 'tag')} from after the restored backup may have run already`
      : `${newTags.size} tags have appeared at once, which is more than ${LIMITS.forgeNewTags} (forgeNewTags)`;
    await propose(context, [{ ...common, event: newId(), ref: null, ignored }]);
  }
  const untested = findUntestedRequests(context.replica.state, id).map(({ ref }) => ref);
  const changed = new Set([
    ...moved.flatMap(([ref]) => (skipsTags && newTags.has(ref) ? [] : ref)),
    ...known.keys().filter((ref) => !current.has(ref)),
    ...untested,
  ]);
  const events = [...changed].slice(0, EVENTS_AT_ONCE).map((ref) => ({ ...common, event: newId(), ref }));
  if (events.length > 0) await propose(context, events);
}

/**
 * Returns the open pull requests, and then the branches and tags. A push must find the pull requests of its branch.
 * @throws OutsideFailure
 */
export async function readRefs(forge: ForgeClient, signal: AbortSignal): Promise<Refs> {
  const { commits } = await forge.listRefs(['refs/heads/', 'refs/tags/'], signal);
  const requests = await readPullRequests(forge, signal);
  const refs = new Map<string, RefPosition>();
  for (const request of requests) {
    const position = positionOfPullRequest(request, commits);
    if (position !== null) refs.set(refOfPullRequest(request.number), position);
  }
  for (const [ref, commit] of commits) refs.set(ref, { commit });
  return refs;
}

async function readPullRequests(forge: ForgeClient, signal: AbortSignal): ReturnType<ForgeClient['openPullRequests']> {
  // Gitea answers with 404 if the repository is empty or has no pull requests.
  return await forge.openPullRequests(signal).catch((error: unknown) => {
    if (error instanceof OutsideFailure && error.status === 404) return [];
    throw error;
  });
}

/**
 * Records refs as known, without starting their pipelines.
 * @throws OutsideFailure
 */
export async function recordRefs(context: ForgeContext, id: string, refs: Refs): Promise<void> {
  const all = Array.from(refs, ([ref, position]) => ({ ref, ...position }));
  do {
    const heads = all.splice(0, LIMITS.listMax);
    await propose(context, [{ kind: 'noteRepositoryRefs', id, heads, isComplete: all.length === 0 }]);
  } while (all.length > 0);
}

async function propose({ replica }: ForgeContext, commands: readonly Command[]): Promise<void> {
  const refusal = (await replica.propose(SYSTEM, commands)).find((result) => !result.ok);
  if (refusal !== undefined) throw new OutsideFailure(refusal.message);
}
