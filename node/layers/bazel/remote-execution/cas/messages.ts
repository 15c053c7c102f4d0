import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { Rejection } from '../../../../../src/base/errors.ts';

/** Decodes a message that a client has stored as a blob. @throws Rejection `invalidRequest` when it is invalid */
export function parseMessage<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    throw new Rejection('invalidRequest', `the blob is not a valid ${schema.name}: ${(error as Error).message}`);
  }
}
