import { z } from 'zod';
import { type Incarnation, isJobId, type JobId, type NodeId, type TokenId } from '../../../src/base/ids.ts';

/**
 * A message between machines is declared once, with schemas from which the types of both sides follow. Members send it
 * with a `MemberProtocol`, a worker and its member on a `Connection`. Use `z.object`, which drops the fields of later
 * versions, and never reuse a name.
 */
export interface MessageDeclaration<Request = unknown, Name extends string = string, Sent = unknown> {
  readonly name: Name;
  readonly request: z.ZodType<Request, Sent>;
}

export interface CallDeclaration<
  Request,
  Answer,
  Name extends string = string,
  Sent = unknown,
> extends MessageDeclaration<Request, Name, Sent> {
  readonly answer: z.ZodType<Answer>;
}

export interface StreamDeclaration<Request, Name extends string = string, Sent = unknown> extends MessageDeclaration<
  Request,
  Name,
  Sent
> {
  readonly answer: 'stream';
}

export interface NotificationDeclaration<Request> extends MessageDeclaration<Request> {
  readonly answer: 'none';
}

/** Declares a request with one answer. */
export function defineCall<Request, Answer, Name extends string, Sent>(
  name: Name,
  request: z.ZodType<Request, Sent>,
  answer: z.ZodType<Answer>,
): CallDeclaration<Request, Answer, Name, Sent> {
  return { name, request, answer };
}

/** Declares a request that opens a stream of bytes. */
export function defineStream<Request, Name extends string, Sent>(
  name: Name,
  request: z.ZodType<Request, Sent>,
): StreamDeclaration<Request, Name, Sent> {
  return { name, request, answer: 'stream' };
}

/** Declares a request without an answer. Notifications are handled in the order in which they were sent. */
export function defineNotification<Request>(
  name: string,
  request: z.ZodType<Request>,
): NotificationDeclaration<Request> {
  return { name, request, answer: 'none' };
}

/** The request or answer of the message with this name in a list, as its receiver gets it. */
export type ReceivedPart<
  List extends readonly MessageDeclaration[],
  Name,
  Part extends 'request' | 'answer',
> = z.output<Extract<List[number], { name: Name } & Record<Part, z.ZodType>>[Part]>;

/** The maximum length of a text field, which is well above that of any id or address. */
export const TEXT_MAX = 256;
/** The maximum number of addresses that a node announces. */
const ADDRESSES_MAX = 64;

// Fields that several messages share.

export const text = z.string().min(1).max(TEXT_MAX);
export const nodeId = typedId<NodeId>(text);
export const tokenId = typedId<TokenId>(text);
export const incarnation = typedId<Incarnation>(text);
export const jobId = typedId<JobId>(text.refine(isJobId));
/** A count, or an index or term of the log. */
export const count = z.int().nonnegative();
export const bytes: z.ZodType<Uint8Array, Uint8Array> = z.instanceof(Uint8Array);
export const attemptKey = { job: jobId, attempt: z.int().positive() };
export const logOffsets = z.object({ stdout: count, stderr: count });
export const noFields: z.ZodType<object, object> = z.object({});
/** Pairs of a member and its addresses. */
export const members = z.array(z.tuple([nodeId, z.array(text).max(ADDRESSES_MAX).readonly()]).readonly());

function typedId<Id extends string>(schema: z.ZodType<string, string>): z.ZodType<Id, Id> {
  return schema as z.ZodType<Id, Id>;
}
