import { z } from 'zod';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import { shorten } from '../../../../src/base/text.ts';
import { COMMIT_ID, FULL_REF, nameOfRepository, refOfPullRequest, type Repository } from './repository.ts';

/** What a webhook's request says. The forge is still asked where the ref is, and whether it is protected. */
export interface WebhookDelivery {
  readonly ref: string | null;
  /** The commit to which the ref has moved, or null if the delivery does not say. */
  readonly commit: string | null;
  /** The commit from which a push has moved the ref. */
  readonly pushedFrom?: string;
  readonly isDeletion?: true;
  /** Why the delivery starts nothing. */
  readonly ignored?: string;
}

const NO_COMMIT = /^0+$/;

const payloadSchema = z.object({
  repository: z.object({ full_name: z.string(), id: z.number().nullish() }).nullish(),
  ref: z.string().nullish(),
  ref_type: z.string().nullish(),
  before: z.string().nullish(),
  after: z.string().nullish(),
  action: z.string().nullish(),
  pull_request: z.object({ number: z.number(), head: z.object({ sha: z.string().nullish() }) }).nullish(),
});

/** The actions after which a pull request may have moved. Gitea spells one of them differently. */
const ACTIONS: readonly string[] = [
  'opened',
  'reopened',
  'synchronize',
  'synchronized',
  'edited',
  'ready_for_review',
  'closed',
];

/**
 * Reads a delivery of GitHub, Gitea or Forgejo.
 * @param kind the header `X-GitHub-Event`, which all three send
 */
export function readDelivery(
  kind: string,
  body: string,
  repository: Pick<Repository, 'url' | 'ownId'>,
): WebhookDelivery {
  const payload = payloadSchema.safeParse(parseJsonOrNull(body)).data;
  if (payload === undefined)
    return ignore('its body is not the JSON of an event: set the content type application/json');
  if (kind === 'ping') return ignore('it is the test of the webhook');
  const { ref, before, after, action, pull_request: request } = payload;
  const named = payload.repository?.full_name ?? 'no repository';
  // The pushes to a renamed repository wait until it is connected again.
  const isRenamed = repository.ownId !== undefined && String(payload.repository?.id) === repository.ownId;
  if (named.toLowerCase() !== nameOfRepository(repository).toLowerCase() && !isRenamed)
    return ignore(`it is about ${named}`);
  if (kind === 'push' && ref) return deliveryOfPush(ref, before ?? '', after ?? '');
  if (kind === 'delete' && ref) return deletionOf(`refs/${payload.ref_type === 'tag' ? 'tags' : 'heads'}/${ref}`);
  if (kind !== 'pull_request' || !request) return ignore(`the event ${kind} starts no pipeline`);
  if (!ACTIONS.includes(action ?? '')) return ignore(`the action ${action} of a pull request starts no pipeline`);
  return deliveryOf(refOfPullRequest(request.number), action === 'closed' ? null : request.head.sha);
}

function deliveryOfPush(ref: string, before: string, after: string): WebhookDelivery {
  if (NO_COMMIT.test(after)) return deletionOf(ref);
  // For an annotated tag, neither `before` nor `after` is a commit.
  const isTag = ref.startsWith('refs/tags/');
  // A test of the webhook names the same commit twice.
  const namesStart = COMMIT_ID.test(before) && (isTag ? NO_COMMIT.test(before) : before !== after);
  return { ...deliveryOf(ref, isTag ? null : after), ...(namesStart && { pushedFrom: before }) };
}

function deletionOf(ref: string): WebhookDelivery {
  return { ...deliveryOf(ref, null), isDeletion: true };
}

function deliveryOf(ref: string, commit: string | null | undefined): WebhookDelivery {
  if (!FULL_REF.test(ref) || !ref.isWellFormed()) return ignore(`${ref} is no branch or tag, or its name is too long`);
  return { ref, commit: commit && COMMIT_ID.test(commit) && !NO_COMMIT.test(commit) ? commit : null };
}

function ignore(reason: string): WebhookDelivery {
  return { ref: null, commit: null, ignored: shorten(reason) };
}
