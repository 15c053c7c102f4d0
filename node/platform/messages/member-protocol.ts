import { pack, unpack } from 'msgpackr';
import type { z } from 'zod';
import { isObject } from '../../../src/base/checks.ts';
import { assert, Fault, Rejection } from '../../../src/base/errors.ts';
import type { CallDeclaration, MessageDeclaration, ReceivedPart, StreamDeclaration } from './declarations.ts';

const VERSION = 1;

type SentRequest<One> = One extends MessageDeclaration
  ? { readonly kind: One['name'] } & z.input<One['request']>
  : never;
type ReceivedRequest<One> = One extends MessageDeclaration
  ? { readonly kind: One['name'] } & z.output<One['request']>
  : never;
type Declaration = CallDeclaration<object, unknown> | StreamDeclaration<object>;

/** The requests that members send on one kind of stream. Each is an object with its name in `kind`. */
export class MemberProtocol<const List extends readonly Declaration[]> {
  readonly #messages: ReadonlyMap<unknown, Declaration>;

  constructor(messages: List) {
    this.#messages = new Map(messages.map((message) => [message.name, message]));
    assert(this.#messages.size === messages.length, 'each message of a protocol has a name of its own');
  }

  readonly encode: (request: SentRequest<List[number]>) => Uint8Array = encodeVersioned;

  /**
   * Decodes and validates a request.
   * @throws the errors of `decodeVersioned`; Rejection `invalidRequest`, also for a request that a later version has
   * added
   */
  readonly decode = (body: Uint8Array): ReceivedRequest<List[number]> => {
    const value = decodeVersioned(body);
    const message = isObject(value) ? this.#messages.get(value['kind']) : undefined;
    if (message === undefined) throw malformedRequest();
    const fields = validate(message.request, value, malformedRequest);
    return Object.assign(fields, { kind: message.name }) as ReceivedRequest<List[number]>;
  };

  /** Encodes the answer to a request. The kind is not sent, and only selects the type of the answer. */
  encodeAnswer<Kind extends List[number]['name']>(_kind: Kind, answer: ReceivedPart<List, Kind, 'answer'>): Uint8Array {
    return encodeVersioned(answer);
  }

  /**
   * Decodes and validates the answer to a request of this kind.
   * @throws the errors of `decodeVersioned`; Fault `peerUnreachable`
   */
  decodeAnswer<Kind extends List[number]['name']>(kind: Kind, body: Uint8Array): ReceivedPart<List, Kind, 'answer'> {
    const schema = this.#messages.get(kind)?.answer;
    assert(typeof schema === 'object', 'only a call has an answer');
    return validate(schema, decodeVersioned(body), malformedAnswer) as ReceivedPart<List, Kind, 'answer'>;
  }
}

/** Encodes and decodes a message that has no `kind`, such as a chunk of a stream. */
export interface Codec<Value, Sent> {
  readonly encode: (value: Sent) => Uint8Array;
  readonly decode: (body: Uint8Array) => Value;
}

/** Returns the codec for a request. Its `decode` throws the same errors as `MemberProtocol.decode`. */
export function requestCodec<Value, Sent>(schema: z.ZodType<Value, Sent>): Codec<Value, Sent> {
  return { encode: encodeVersioned, decode: (body) => validate(schema, decodeVersioned(body), malformedRequest) };
}

/** Returns the codec for an answer. Its `decode` throws the same errors as `MemberProtocol.decodeAnswer`. */
export function answerCodec<Value, Sent>(schema: z.ZodType<Value, Sent>): Codec<Value, Sent> {
  return { encode: encodeVersioned, decode: (body) => validate(schema, decodeVersioned(body), malformedAnswer) };
}

function validate<Value>(schema: z.ZodType<Value>, value: unknown, createError: () => Error): Value {
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw createError();
  return parsed.data;
}

function malformedRequest(): Rejection {
  return new Rejection('invalidRequest', 'a request of a member is malformed');
}

function malformedAnswer(): Fault {
  return new Fault('peerUnreachable', 'the answer of a member is malformed');
}

/** Encodes a message between members, preceded by the version of its format. */
export function encodeVersioned(message: unknown): Uint8Array {
  return pack([VERSION, message]);
}

/**
 * @throws Rejection `wrongVersion` when the sender uses another version of the format; `invalidRequest` when the
 *   message cannot be decoded
 */
export function decodeVersioned(bytes: Uint8Array): unknown {
  const message = unpackMessage(bytes);
  if (!Array.isArray(message) || message.length !== 2 || message[0] !== VERSION) {
    throw new Rejection('wrongVersion', 'this member uses a different version of the peer protocol');
  }
  return message[1];
}

/** @throws Rejection `invalidRequest` */
export function unpackMessage(bytes: Uint8Array): unknown {
  try {
    return unpack(bytes) as unknown;
  } catch {
    throw new Rejection('invalidRequest', 'a message of a member cannot be decoded');
  }
}
