import { crc32 } from 'node:zlib';
import type { z } from 'zod';
import { Fault } from '../../../src/base/errors.ts';

/** Small records with a checksum, so that damage is detected: version u8 · CRC-32 of the rest u32 LE · JSON. */
const SEAL_VERSION = 1;
const HEADER_BYTES = 5;

/** Encodes a value as JSON with a version and a checksum. Nothing is encrypted. */
export function seal(value: unknown): Uint8Array {
  const json = Buffer.from(JSON.stringify(value));
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + json.length);
  bytes.writeUInt8(SEAL_VERSION, 0);
  bytes.writeUInt32LE(crc32(json), 1);
  json.copy(bytes, HEADER_BYTES);
  return bytes;
}

/**
 * Verifies and decodes the result of `seal`.
 * @param what names the value in errors
 * @throws Fault `corrupt`
 */
export function unseal<Schema extends z.ZodType>(bytes: Uint8Array, schema: Schema, what: string): z.infer<Schema> {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.length < HEADER_BYTES) throw new Fault('corrupt', `${what} is truncated`);
  const version = view.readUInt8(0);
  const json = view.subarray(HEADER_BYTES);
  if (crc32(json) !== view.readUInt32LE(1)) throw new Fault('corrupt', `${what} has a wrong checksum`);
  // An unknown version means damage, because the folder of a newer program would already have been refused for its
  // format.json.
  if (version !== SEAL_VERSION) throw new Fault('corrupt', `${what} has the unknown version ${version}`);
  const parsed = schema.safeParse(parseJson(json, what));
  if (!parsed.success) throw new Fault('corrupt', `${what} has an unexpected format: ${parsed.error.message}`);
  return parsed.data;
}

function parseJson(json: Buffer, what: string): unknown {
  try {
    return JSON.parse(json.toString());
  } catch (error) {
    throw new Fault('corrupt', `${what} cannot be read`, { cause: error });
  }
}
