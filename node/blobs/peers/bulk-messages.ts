import { z } from 'zod';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { Rejection, unreachable } from '../../../src/base/errors.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { count, text } from '../../platform/messages/message-shapes.ts';
import { decodeAnswer, decodeRequest, encodeVersioned } from '../../platform/messages/versioned.ts';
import type { MirroredContent } from '../api/registry-mirror.ts';
import type { Acknowledge } from '../local/local-store.ts';

/** The maximum number of names in one request. */
export const NAMES_MAX = 1024;

export const blobNameText = text.transform((written, context): BlobName => {
  try {
    return parseName(written);
  } catch (error) {
    context.addIssue(error instanceof Rejection ? error.message : 'not a blob name');
    return z.NEVER;
  }
});

const mirrored = {
  repository: z.object({ registry: text, path: text }),
  content: z.enum(['manifest', 'blob']),
  name: blobNameText,
};

/**
 * The answer has a `Holding` for each name. Blobs that are present are pinned for `keepMs`. With `sizes`, in the order of
 * the names, a blob of that size is marked as used instead (docs/adr/0034-sizes-in-questions.md).
 */
export const haveRequest = z.object({
  kind: z.literal('have'),
  names: z.array(blobNameText).max(NAMES_MAX).readonly(),
  keepMs: count,
  sizes: z.array(count.nullable()).max(NAMES_MAX).readonly().optional(),
  /** `written`: the blobs that are marked as used need not be durable. Versions before 0.3 ignore it. */
  acknowledge: z.enum(['durable', 'written']).optional(),
  /** The `View` of the sender. Versions before 0.4 ignore it. */
  view: z.record(text, text.nullable()).optional(),
});

/** A request from one member to another on a stream of the bulk network (docs/adr/0021-blobs.md). */
const request = z.discriminatedUnion('kind', [
  /** `end` is exclusive. The first chunk of the answer is the head, the others are the bytes. */
  z.object({ kind: z.literal('read'), name: blobNameText, start: count, end: count }),
  /** The answer is one chunk. */
  haveRequest,
  /**
   * Asks the receiver to fetch the blob from the sender and keep it. Each chunk of the answer reports progress; the
   * last one says `durable`.
   */
  z.object({
    kind: z.literal('take'),
    name: blobNameText,
    size: count,
    keepUntil: count.nullable().optional(),
    project: text.optional(),
  }),
  /**
   * Asks the receiver to fetch content from another registry (`Mirror`). The answer is as for `take`. Versions before 0.2
   * do not know it.
   */
  z.object({ kind: z.literal('mirror'), ...mirrored }),
  /**
   * Like `read`, for content that the receiver may still be fetching for `mirror`. The size in the head is 0 if the
   * registry did not name one. Versions before 0.3 do not know it (docs/adr/0072-requests-to-other-systems.md).
   */
  z.object({ kind: z.literal('readArriving'), ...mirrored, start: count, end: count }),
]);
export type BulkRequest = z.output<typeof request>;

const head = z.object({ size: count });
/** Versions before 0.4 send no report, and are trusted to have made their copies. */
const holdings = z.object({
  holdings: z.instanceof(Uint8Array),
  leaving: z.boolean().default(false),
  disagrees: z.boolean().default(false),
  leastCopies: count.default(Number.MAX_SAFE_INTEGER),
});
const progress = z.object({ state: z.enum(['underWay', 'durable']) });

/**
 * `full`: the blob is absent and there is no room for it. Only the position in this list is sent, so the order must not
 * change.
 */
export const HOLDINGS = ['none', 'here', 'full'] as const;
export type Holding = (typeof HOLDINGS)[number];

/** The store of each member that a node knows, including itself, by id. Null: the member has not reported one. */
export type View = Readonly<Record<string, string | null>>;

/** What a member says about itself with each answer to `have` (docs/adr/0103-durability-of-content.md). */
export interface HolderReport {
  /** It hands over its blobs, so nobody may rely on its copies. */
  readonly leaving: boolean;
  /** Its blobs have at least this many copies, and so will those that it acknowledges. */
  readonly leastCopies: number;
}

export interface Holdings extends HolderReport {
  /** In the order of the names. */
  readonly found: readonly Holding[];
  /** It knows of a member or a store that is not in the view of the request. */
  readonly disagrees?: boolean;
}

type Sent =
  | { readonly kind: 'read'; readonly name: BlobName; readonly start: number; readonly end: number }
  | {
      readonly kind: 'have';
      readonly names: readonly BlobName[];
      readonly keepMs: number;
      readonly sizes?: readonly (number | null)[];
      readonly acknowledge?: Acknowledge;
      readonly view?: View;
    }
  | {
      readonly kind: 'take';
      readonly name: BlobName;
      readonly size: number;
      /** Milliseconds since the epoch. */
      readonly keepUntil: number | null;
      /** The project that keeps it until then. Versions before 0.3 ignore it. */
      readonly project?: string;
    }
  | ({ readonly kind: 'mirror' } & SentContent)
  | ({ readonly kind: 'readArriving'; readonly start: number; readonly end: number } & SentContent);

interface SentContent {
  readonly repository: MirroredRepository;
  readonly content: MirroredContent['kind'];
  readonly name: BlobName;
}

export function encodeBulk(message: Sent): Uint8Array {
  switch (message.kind) {
    case 'have':
      return encodeVersioned({ ...message, names: message.names.map(formatName) });
    case 'take':
      // Earlier versions require the field `pins`.
      return encodeVersioned({ ...message, name: formatName(message.name), pins: [] });
    case 'read':
    case 'mirror':
    case 'readArriving':
      return encodeVersioned({ ...message, name: formatName(message.name) });
    default:
      return unreachable(message);
  }
}

/** @throws as `decodeRequest` */
export function decodeBulk(bytes: Uint8Array): BulkRequest {
  return decodeRequest(request, bytes);
}

export function encodeHead(size: number): Uint8Array {
  return encodeVersioned({ size });
}

/** @throws as `decodeAnswer`; the other decoders too */
export function decodeHead(bytes: Uint8Array): { readonly size: number } {
  return decodeAnswer(head, bytes);
}

export function encodeHoldings({ found, ...report }: Holdings): Uint8Array {
  return encodeVersioned({ holdings: Uint8Array.from(found, (holding) => HOLDINGS.indexOf(holding)), ...report });
}

/** Unknown values count as `none`. */
export function decodeHoldings(bytes: Uint8Array): Holdings {
  const { holdings: codes, ...report } = decodeAnswer(holdings, bytes);
  return { found: Array.from(codes, (number) => HOLDINGS[number] ?? 'none'), ...report };
}

export function encodeProgress(state: 'underWay' | 'durable'): Uint8Array {
  return encodeVersioned({ state });
}

export function decodeProgress(bytes: Uint8Array): 'underWay' | 'durable' {
  return decodeAnswer(progress, bytes).state;
}
