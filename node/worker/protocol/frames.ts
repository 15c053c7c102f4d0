import { Packr } from 'msgpackr';
import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { isPlainPack } from './plain-pack.ts';

const id = z.int().nonnegative();
const name = z.string().max(64);
const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array);

/** Each WebSocket message is one frame. Errors have the format of `encodeError`. */
const frame = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('call'), id, name, body: z.unknown().optional() }),
  z.object({ kind: z.literal('answer'), id, body: z.unknown().optional() }),
  z.object({ kind: z.literal('failure'), id, error: bytes }),
  z.object({ kind: z.literal('notify'), name, body: z.unknown().optional() }),
  z.object({ kind: z.literal('open'), id, name, body: z.unknown().optional() }),
  z.object({ kind: z.literal('data'), id, data: bytes }),
  z.object({ kind: z.literal('credit'), id, bytes: id }),
  z.object({ kind: z.literal('end'), id }),
  z.object({ kind: z.literal('reset'), id, error: bytes.optional() }),
  z.object({ kind: z.literal('close'), error: bytes }),
]);

export type SessionFrame = z.output<typeof frame>;
export type StreamFrame = Extract<SessionFrame, { kind: 'data' | 'credit' | 'end' | 'reset' }>;

const KINDS: ReadonlySet<unknown> = new Set(frame.options.map(({ shape }) => shape.kind.value));
const packr = new Packr({ useRecords: false, structuredClone: false, encodeUndefinedAsNil: false });

export function encodeFrame(value: SessionFrame): Uint8Array {
  return packr.pack(value);
}

/**
 * Returns null for a kind of frame that a later version has added.
 * @param valuesMax limits the work of decoding and checking, which a size in bytes does not
 * @throws Rejection `invalidRequest`
 */
export function decodeFrame(message: Uint8Array, valuesMax: number): SessionFrame | null {
  if (!isPlainPack(message, valuesMax))
    throw new Rejection('invalidRequest', 'a message of the session is not plain MessagePack, or has too many values');
  try {
    const value = packr.unpack(message) as { readonly kind?: unknown };
    return typeof value.kind === 'string' && !KINDS.has(value.kind) ? null : frame.parse(value);
  } catch {
    throw new Rejection('invalidRequest', 'a message of the session cannot be decoded');
  }
}
