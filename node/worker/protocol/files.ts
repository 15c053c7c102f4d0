import { z } from 'zod';
import { LIMITS } from '../../../src/base/limits.ts';
import { type ContentName, contentName } from '../../../src/content/content-name.ts';
import { WORKER_BATCH_LIMITS, type BlobPlacement, type ProofStep } from '../../blobs/index.ts';
import { count, defineCall, type ReceivedPart } from '../../platform/messages/declarations.ts';

/** The requests of a worker for files and images. Each is a POST to `FILES_PATH/NAME`. */
export const FILES_PATH = '/v1/workers/files';
/** The maximum number of tickets for one blob: several jobs of a worker may need it for different reasons. */
export const TICKETS_MAX = 8;
/** The maximum number of `ProofStep`s in one request. */
export const STEPS_MAX = 8 * WORKER_BATCH_LIMITS.blobs;
/** The requests that one worker may have in progress at a member. */
export const REQUESTS_MAX = 32;

const text = z.string().max(4096);
/**
 * A blob's name with the worker's tickets for it. A _ticket_ is a capability that a member issues to a worker: it
 * permits reading the blob while the worker has the job that needs it.
 */
const held = z.object({ name: text, tickets: z.array(text).max(TICKETS_MAX).readonly() });
export type TicketedBlob = z.output<typeof held>;

const repository = z.object({ registry: text, path: text });
export const uploadOwner = z.object({ job: text, kind: z.enum(['outputs', 'cache']) });
export type UploadOwner = z.output<typeof uploadOwner>;

/**
 * Returns a schema that checks a list in one plain loop. It must be fast, because a member runs it for each file of a
 * tree, on the thread that also runs Raft.
 */
function listOf<Item>(isItem: (item: unknown) => boolean, min: number, max: number): z.ZodType<readonly Item[]> {
  return z.custom<readonly Item[]>(
    (list) => Array.isArray(list) && list.length >= min && list.length <= max && list.every(isItem),
  );
}

function isStep(step: unknown): boolean {
  return Array.isArray(step) && step.length === 2 && Number.isInteger(step[0]) && typeof step[1] === 'string';
}

export const readRequest = z.object({
  root: held,
  steps: listOf<ProofStep>(isStep, 0, STEPS_MAX),
  wanted: listOf<number>(Number.isInteger, 1, WORKER_BATCH_LIMITS.blobs),
  offset: count,
  /** `ahead` and `direct` are as in `ProvenRead`. Versions before 0.5 ignore them. */
  ahead: z.literal(true).optional(),
  direct: z.literal(true).optional(),
});

/** Asks where the bucket has the files of a tree. Members before 0.5 do not know this request. */
export const locateRequest = z.object({ root: held });

/**
 * The query of an upload. With `root`, the answer has a seal if the body is that whole tree. Versions before 0.5 ignore
 * `root`.
 */
export const writeQuery = uploadOwner.extend({ root: text.optional() });

/** A tree that a member has checked. The _seal_ is the member's proof that the whole tree is stored. */
const sealed = z.object({ root: text, bytes: count, seal: text });
export type SealedTree = z.output<typeof sealed>;

export interface WriteAnswer {
  readonly receipt: string;
  readonly sealed?: SealedTree;
}

const manifest = z.object({ name: text, base64: z.string() });

/** The calls whose request and answer are JSON. A worker trusts its members, so it does not check the answers. */
export const FILE_CALLS = [
  defineCall('ping', z.object({}), z.null()),
  defineCall('placement', z.object({}), z.custom<BlobPlacement>()),
  /** The answer is null if the job is no longer kept. */
  defineCall('findOutputs', z.object({ job: text }), z.object({ rootDigest: text.nullable() }).nullable()),
  defineCall(
    'findCache',
    z.object({ project: text, name: contentName, fallbacks: z.array(text).max(LIMITS.blobNames).readonly() }),
    z.custom<ContentName>().nullable(),
  ),
  defineCall('useCache', z.object({ project: text, name: contentName }), z.null()),
  defineCall('setCache', z.object({ job: text, name: contentName, digest: text, bytes: count, seal: text }), z.null()),
  /** The answer is null if the tree has no folder at the path. */
  defineCall(
    'seal',
    uploadOwner.extend({
      root: text,
      stored: held.nullable(),
      receipt: z.string().regex(/^[0-9a-f]{64}$/),
      path: z.array(text).max(LIMITS.treeDepth).readonly(),
    }),
    sealed.nullable(),
  ),
  defineCall(
    'findImage',
    z.object({ repository: text, reference: text }),
    z.object({ manifest: text.nullable(), hasRepository: z.boolean() }),
  ),
  defineCall('readManifest', z.object({ blob: held }), manifest),
  defineCall('hasBlob', z.object({ blob: held }), z.boolean()),
  defineCall('hasMirror', z.object({ registry: text }), z.boolean()),
  /** The request has `blob` if the reference is a digest, which an index may have listed. */
  defineCall('mirrorManifest', z.object({ repository, reference: text, blob: held.optional() }), manifest),
  defineCall('mirrorBlob', z.object({ repository, blob: held }), z.null()),
] as const;

export type FileCall = (typeof FILE_CALLS)[number]['name'];
export type FileCallRequest<Name extends FileCall> = ReceivedPart<typeof FILE_CALLS, Name, 'request'>;
export type FileValues = { readonly [Name in FileCall]: ReceivedPart<typeof FILE_CALLS, Name, 'answer'> };

export interface FileAnswer<Name extends FileCall> {
  readonly value: FileValues[Name];
  /**
   * The tickets for the blobs that the value names. A ticket is valid while the worker has a job for which it was
   * needed.
   */
  readonly tickets?: readonly (readonly [name: string, ticket: string])[];
}

/** What a ticket allows besides reading its blob: the entries of a tree, or tickets for the parts of a manifest. */
export type TicketKind = 'tree' | 'manifest' | 'blob';

/** Whether a ticket is of this kind. The rest of a ticket is opaque to a worker. */
export function isTicketFor(kind: TicketKind, ticket: string): boolean {
  return ticket.startsWith(`${kind} `);
}
