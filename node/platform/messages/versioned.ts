import { pack, unpack } from 'msgpackr';
import type { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';

const VERSION = 1;

/** A message between members, preceded by the version of its format. */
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

/**
 * Decodes a request of another member.
 * @throws as `decodeVersioned`; Rejection `invalidRequest` when it does not match the schema
 */
export function decodeRequest<Schema extends z.ZodType>(schema: Schema, bytes: Uint8Array): z.output<Schema> {
  const parsed = schema.safeParse(decodeVersioned(bytes));
  if (!parsed.success) throw new Rejection('invalidRequest', 'a request of a member is malformed');
  return parsed.data;
}

/**
 * Decodes the answer of another member.
 * @throws as `decodeVersioned`; Fault `peerUnreachable` when it does not match the schema
 */
export function decodeAnswer<Schema extends z.ZodType>(schema: Schema, bytes: Uint8Array): z.output<Schema> {
  const parsed = schema.safeParse(decodeVersioned(bytes));
  if (!parsed.success) throw new Fault('peerUnreachable', 'the answer of a member is malformed');
  return parsed.data;
}

/** @throws Rejection `invalidRequest` */
export function unpackMessage(bytes: Uint8Array): unknown {
  try {
    return unpack(bytes) as unknown;
  } catch {
    throw new Rejection('invalidRequest', 'a message of a member cannot be decoded');
  }
}
