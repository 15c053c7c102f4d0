import { z } from 'zod';
import { LIMITS } from '../../../src/base/limits.ts';
import { type ContentName, contentName } from '../../../src/content/content-name.ts';
import { BATCH } from '../../blobs/workers/transfer-format.ts';

/** The requests of a worker for files and images (ADR 82). Each is a POST to `FILES_PATH/NAME`. */
export const FILES_PATH = '/v1/workers/files';
/** The most tickets for one blob: several jobs of a worker may have it for different reasons. */
export const TICKETS_MAX = 8;
/** A request may have this many steps through a tree. */
export const STEPS_MAX = 8 * BATCH.blobs;
/** The requests that one worker may have in progress at a member. */
export const REQUESTS_MAX = 32;

const text = z.string().max(4096);
const count = z.int().nonnegative();
/** A blob, with the tickets that the worker has for it. */
const held = z.object({ name: text, tickets: z.array(text).max(TICKETS_MAX).readonly() });
export type Held = z.output<typeof held>;

const repository = z.object({ registry: text, path: text });
export const uploadOwner = z.object({ job: text, kind: z.enum(['outputs', 'cache']) });
export type UploadOwner = z.output<typeof uploadOwner>;

export const readRequest = z.object({
  root: held,
  steps: z.array(z.tuple([count, text]).readonly()).max(STEPS_MAX),
  wanted: z.array(count).min(1).max(BATCH.blobs),
  offset: count,
});

/** The calls whose request and answer are JSON. */
export const FILE_CALLS = {
  ping: z.object({}),
  findOutputs: z.object({ job: text }),
  findCache: z.object({ project: text, name: contentName, fallbacks: z.array(text).max(LIMITS.blobNames).readonly() }),
  useCache: z.object({ project: text, name: contentName }),
  setCache: z.object({ job: text, name: contentName, digest: text, bytes: count, seal: text }),
  seal: uploadOwner.extend({
    root: text,
    stored: held.nullable(),
    receipt: z.string().regex(/^[0-9a-f]{64}$/),
    path: z.array(text).max(LIMITS.treeDepth).readonly(),
  }),
  findImage: z.object({ repository: text, reference: text }),
  readManifest: z.object({ blob: held }),
  hasBlob: z.object({ blob: held }),
  hasMirror: z.object({ registry: text }),
  /** With `blob` if the reference is a digest, which an index may have listed. */
  mirrorManifest: z.object({ repository, reference: text, blob: held.optional() }),
  mirrorBlob: z.object({ repository, blob: held }),
} as const;

export type FileCall = keyof typeof FILE_CALLS;
export type FileRequest<Name extends FileCall> = z.output<(typeof FILE_CALLS)[Name]>;

/** A tree that a member has checked. */
export interface Sealed {
  readonly root: string;
  readonly bytes: number;
  readonly seal: string;
}

export interface SentManifest {
  readonly name: string;
  readonly base64: string;
}

export interface FileValues {
  readonly ping: null;
  /** Null: the job is no longer kept. */
  readonly findOutputs: { readonly rootDigest: string | null } | null;
  readonly findCache: ContentName | null;
  readonly useCache: null;
  readonly setCache: null;
  /** Null: the tree has no folder at the path. */
  readonly seal: Sealed | null;
  readonly findImage: { readonly manifest: string | null; readonly hasRepository: boolean };
  readonly readManifest: SentManifest;
  readonly hasBlob: boolean;
  readonly hasMirror: boolean;
  readonly mirrorManifest: SentManifest;
  readonly mirrorBlob: null;
}

export interface FileAnswer<Name extends FileCall> {
  readonly value: FileValues[Name];
  /** For the blobs that the value names. A ticket is valid while the worker has a job for which it was needed. */
  readonly tickets?: readonly (readonly [name: string, ticket: string])[];
}

/** What a ticket allows besides reading its blob: the entries of a tree, or tickets for the parts of a manifest. */
export type TicketKind = 'tree' | 'manifest' | 'blob';

/** The rest of a ticket is opaque to a worker. */
export function isTicketFor(kind: TicketKind, ticket: string): boolean {
  return ticket.startsWith(`${kind} `);
}
