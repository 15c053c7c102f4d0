import { z } from 'zod';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { count } from '../../platform/messages/message-shapes.ts';
import { BLOB_LIMITS } from '../bytes/limits.ts';
import type { Acknowledge } from '../local/local-store.ts';
import { decodeAnswer, decodeRequest, encodeVersioned } from '../../platform/messages/versioned.ts';
import { blobNameText, haveRequest } from './bulk-messages.ts';

const resultKey = z.string().regex(/^[0-9a-f]{64}$/);

/** Bytes for an upload that the receiver has begun, which no version before 0.4 does. The answer is `Appended`. */
const append = z.object({
  kind: z.literal('append'),
  id: z.string(),
  name: blobNameText,
  size: count,
  offset: count,
  bytes: z.instanceof(Uint8Array) as z.ZodType<Uint8Array>,
  keepUntil: count.nullable(),
  project: z.string(),
});
export type Append = Omit<z.output<typeof append>, 'kind'>;

/** Messages between members that contain the bytes of a small blob (docs/adr/0029-small-blobs.md). */
const request = z.discriminatedUnion('kind', [
  /** `end` is exclusive. The answer is a `ShortBlob`. */
  z.object({ kind: z.literal('read'), name: blobNameText, start: count, end: count }),
  /**
   * Small blobs with these sizes (docs/adr/0094-laying-out-trees.md). The answer has the bytes of each, or null. Versions
   * before 0.3 answer `invalidRequest`.
   */
  z
    .object({ kind: z.literal('readMany'), names: z.array(blobNameText), sizes: z.array(count) })
    .refine(({ names, sizes }) => names.length === sizes.length && names.length <= BLOB_LIMITS.batchBlobs)
    .refine(({ sizes }) => sizes.reduce((sum, size) => sum + size, 0) <= BLOB_LIMITS.batchBytes),
  /** Asks the receiver to store the blob. The answer is empty and arrives when the blob is durable. */
  z.object({
    kind: z.literal('give'),
    name: blobNameText,
    bytes: z.instanceof(Uint8Array),
    keepUntil: count.nullable(),
    /** The project that keeps it until then. Versions before 0.3 ignore it. */
    project: z.string().optional(),
    /** `written`: the answer arrives before the blob is durable. */
    acknowledge: z.enum(['durable', 'written']).optional(),
  }),
  /** Like `give`, for a batch (docs/adr/0093-packs-of-small-blobs.md). Sent from level 3 of the cluster on. */
  z.object({
    kind: z.literal('giveMany'),
    names: z.array(blobNameText),
    bytes: z.array(z.instanceof(Uint8Array)),
    keepUntil: count.nullable(),
    project: z.string().optional(),
    acknowledge: z.enum(['durable', 'written']),
  }),
  /** As on a stream of its own. Versions before 0.3 answer `invalidRequest`. */
  haveRequest,
  append,
  /** The cached result of an action (docs/adr/0032-actions.md). The answer is a `Result`. */
  z.object({ kind: z.literal('readResult'), key: resultKey }),
  z.object({ kind: z.literal('giveResult'), key: resultKey, bytes: z.instanceof(Uint8Array) }),
  // Versions 0.2 and 0.3 also send `assignPieces`, and accept `invalidRequest` (docs/adr/0042-large-blobs-in-pieces.md).
]);

export type ShortRequest = z.output<typeof request>;

const blob = z.object({ size: count, bytes: z.instanceof(Uint8Array).nullable() });
/** `size` is that of the whole blob; `bytes` is null when they do not fit into a message. */
export type ShortBlob = z.output<typeof blob>;

type Sent =
  | { readonly kind: 'read'; readonly name: BlobName; readonly start: number; readonly end: number }
  | {
      readonly kind: 'give';
      readonly name: BlobName;
      readonly bytes: Uint8Array;
      /** Milliseconds since the epoch. */
      readonly keepUntil: number | null;
      readonly project?: string;
      readonly acknowledge?: Acknowledge;
    }
  | {
      readonly kind: 'giveMany';
      /** As `formatName` returns them. */
      readonly names: readonly string[];
      readonly bytes: readonly Uint8Array[];
      readonly keepUntil: number | null;
      readonly project?: string;
      readonly acknowledge: Acknowledge;
    }
  | { readonly kind: 'readMany'; readonly names: readonly string[]; readonly sizes: readonly number[] }
  | { readonly kind: 'readResult'; readonly key: string }
  | { readonly kind: 'giveResult'; readonly key: string; readonly bytes: Uint8Array }
  | ({ readonly kind: 'append' } & Append);

export function encodeShort(message: Sent): Uint8Array {
  return encodeVersioned('name' in message ? { ...message, name: formatName(message.name) } : message);
}

/** @throws as `decodeRequest` */
export function decodeShort(bytes: Uint8Array): ShortRequest {
  return decodeRequest(request, bytes);
}

export function encodeShortBlob(found: ShortBlob): Uint8Array {
  return encodeVersioned(found);
}

/** @throws as `decodeAnswer` */
export function decodeShortBlob(bytes: Uint8Array): ShortBlob {
  return decodeAnswer(blob, bytes);
}

const blobs = z.object({ blobs: z.array(z.instanceof(Uint8Array).nullable()) });

export function encodeShortBlobs(found: readonly (Uint8Array | null)[]): Uint8Array {
  return encodeVersioned({ blobs: found });
}

/** @throws as `decodeAnswer` */
export function decodeShortBlobs(bytes: Uint8Array): readonly (Uint8Array | null)[] {
  return decodeAnswer(blobs, bytes).blobs;
}

const result = z.object({ bytes: z.instanceof(Uint8Array).nullable() });

/** @param bytes null when there is no result */
export function encodeResult(bytes: Uint8Array | null): Uint8Array {
  return encodeVersioned({ bytes });
}

/** @throws as `decodeAnswer` */
export function decodeResult(bytes: Uint8Array): Uint8Array | null {
  return decodeAnswer(result, bytes).bytes;
}

const appended = z.object({ upload: z.object({ offset: count, stored: z.boolean() }).nullable() });
/** Null: the member has no such upload. */
export type Appended = z.output<typeof appended>['upload'];

export function encodeAppended(upload: Appended): Uint8Array {
  return encodeVersioned({ upload });
}

/** @throws as `decodeAnswer` */
export function decodeAppended(bytes: Uint8Array): Appended {
  return decodeAnswer(appended, bytes).upload;
}
