import { z } from 'zod';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import { shorten } from '../../../../src/base/text.ts';
import { COMMIT_ID, FULL_REF, refOfPullRequest } from './repository.ts';

/** What a webhook's request says. It only names a ref to look at, and nothing else of it is believed. */
export interface WebhookDelivery {
  readonly ref: string | null;
  /** The commit to which the ref has moved, or null if the delivery does not say. */
  readonly commit: string | null;
  /** The commit from which a push has moved the ref. */
  readonly pushedFrom?: string;
  /** Why the delivery starts nothing. */
  readonly ignored?: string;
}

const payloadSchema = z.object({
  repository: z.object({ full_name: z.string() }).nullish(),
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
 * @param repository the name of the connected repository
 */
export function readDelivery(kind: string, body: string, repository: string): WebhookDelivery {
  const payload = payloadSchema.safeParse(parseJsonOrNull(body)).data;
  if (payload === undefined)
    return ignore('its body is not the JSON of an event: set the content type application/json');
  if (kind === 'ping') return ignore('it is the test of the webhook');
  const { ref, before, after, action, pull_request: request } = payload;
  const named = payload.repository?.full_name ?? 'no repository';
  if (named.toLowerCase() !== repository.toLowerCase()) return ignore(`it is about ${named}`);
  // For an annotated tag, `after` is not a commit.
  if (kind === 'push' && ref?.startsWith('refs/tags/')) return deliveryOf(ref, null);
  if (kind === 'push' && ref)
    return { ...deliveryOf(ref, after), ...(before && COMMIT_ID.test(before) && { pushedFrom: before }) };
  if (kind === 'delete' && ref) return deliveryOf(`refs/${payload.ref_type === 'tag' ? 'tags' : 'heads'}/${ref}`, null);
  if (kind !== 'pull_request' || !request) return ignore(`the event ${kind} starts no pipeline`);
  if (!ACTIONS.includes(action ?? '')) return ignore(`the action ${action} of a pull request starts no pipeline`);
  return deliveryOf(refOfPullRequest(request.number), action === 'closed' ? null : request.head.sha);
}

function deliveryOf(ref: string, commit: string | null | undefined): WebhookDelivery {
  if (!FULL_REF.test(ref) || !ref.isWellFormed()) return ignore(`${ref} is no branch or tag, or its name is too long`);
  return { ref, commit: commit && COMMIT_ID.test(commit) && !/^0+$/.test(commit) ? commit : null };
}

function ignore(reason: string): WebhookDelivery {
  return { ref: null, commit: null, ignored: shorten(reason) };
}
