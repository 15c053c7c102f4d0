import { Rejection } from '../../../../../src/base/errors.ts';
import type { WriteRequest } from '../../protocol/gen/google/bytestream/bytestream_pb.js';
import type { Compression } from '../../translation/resource-name.ts';
import { decompressStream } from './compression.ts';
import type { ResumableUpload } from './uploads.ts';

type Message = Pick<WriteRequest, 'writeOffset' | 'data' | 'finishWrite'>;

/**
 * Passes the messages of one call to an upload.
 * @returns the offset after the client's last byte, or `stored` if the blob was complete before that
 * @throws Rejection `conflict` after an interruption, `invalidRequest`; the errors of the store
 */
export async function receiveUpload(
  upload: ResumableUpload,
  messages: AsyncIterable<Message>,
  compression: Compression,
): Promise<number | 'stored'> {
  if (compression !== 'identity') return await receiveCompressed(upload, messages, compression);
  for await (const { writeOffset, data, finishWrite } of messages) {
    const offset = offsetOf(writeOffset, 'write_offset');
    if ((await upload.push(offset, data)) === 'stored') return 'stored';
    if (!finishWrite) continue;
    await upload.finish();
    return upload.received;
  }
  throw interrupted(upload);
}

/**
 * Passes the compressed messages of one call to an upload. Each call is compressed by itself. The first offset of a
 * call counts uncompressed bytes of the blob. Later offsets add the compressed bytes that the call has sent, as the API
 * requires.
 */
async function receiveCompressed(
  upload: ResumableUpload,
  messages: AsyncIterable<Message>,
  compression: Compression,
): Promise<number | 'stored'> {
  const call = { start: 0, sent: 0, isFinished: false };
  const compressed = async function* (): AsyncGenerator<Uint8Array, void> {
    let isFirst = true;
    for await (const { writeOffset, data, finishWrite } of messages) {
      const offset = offsetOf(writeOffset, 'write_offset');
      if (isFirst) call.start = offset;
      else if (offset !== call.start + call.sent) throw gap(call.start + call.sent);
      isFirst = false;
      call.sent += data.length;
      call.isFinished = finishWrite;
      yield data;
      if (finishWrite) return;
    }
    // The call ended early. Without this error, the decompressor would report its partial block as invalid data.
    throw interrupted(upload);
  };
  const decompressed = async function* (): AsyncGenerator<Uint8Array, void> {
    try {
      yield* decompressStream(compressed(), compression);
    } catch (error) {
      // The data is complete and wrong, so the upload cannot continue.
      if (call.isFinished) upload.abort(error);
      throw error;
    }
  };
  let received = 0;
  for await (const bytes of decompressed()) {
    if ((await upload.push(call.start + received, bytes)) === 'stored') return 'stored';
    received += bytes.length;
  }
  await upload.finish();
  return call.start + call.sent;
}

/**
 * Converts an offset or a length of a request to a number.
 * @param field the name of the field, for error messages
 * @throws Rejection `invalidRequest`
 */
export function offsetOf(value: bigint, field: string): number {
  const offset = Number(value);
  if (Number.isSafeInteger(offset) && offset >= 0) return offset;
  throw new Rejection('invalidRequest', `${field} is out of range`, { field });
}

function gap(expected: number): Rejection {
  return new Rejection('invalidRequest', `the upload continues at ${expected}`, { field: 'write_offset' });
}

/**
 * Returns the error for a call that ended before the upload was complete. The client's next call continues the upload.
 */
function interrupted({ received }: ResumableUpload): Rejection {
  return new Rejection('conflict', `the upload stopped at ${received} bytes`);
}
