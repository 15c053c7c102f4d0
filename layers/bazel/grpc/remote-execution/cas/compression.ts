import type { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { constants, createZstdCompress, createZstdDecompress, zstdCompress, zstdDecompress } from 'node:zlib';
import { errorMessage, Rejection } from '../../../../../src/base/errors.ts';
import type { Compression } from '../../translation/resource-name.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';

const compressWhole = promisify(zstdCompress);
const decompressWhole = promisify(zstdDecompress);
/** Limits the window size in the header, which determines the memory needed for decompression. */
const DECOMPRESSION = { params: { [constants.ZSTD_d_windowLogMax]: GRPC_LIMITS.zstdWindowLog } };

/** @throws Rejection `invalidRequest` when the bytes are not valid zstd or are longer than announced */
export async function decompress(bytes: Uint8Array, compression: Compression, size: number): Promise<Uint8Array> {
  if (compression === 'identity') return bytes;
  try {
    return await decompressWhole(bytes, { ...DECOMPRESSION, maxOutputLength: Math.max(size, 1) });
  } catch (error) {
    throw new Rejection('invalidRequest', `the data is not valid zstd for ${size} bytes: ${errorMessage(error)}`);
  }
}

export async function compress(bytes: Uint8Array, compression: Compression): Promise<Uint8Array> {
  return compression === 'identity' ? bytes : await compressWhole(bytes);
}

/** @throws Rejection `invalidRequest` when the bytes are not valid zstd */
export function decompressStream(
  source: AsyncIterable<Uint8Array>,
  compression: Compression,
): AsyncIterable<Uint8Array> {
  return compression === 'identity' ? source : decompressZstd(source);
}

async function* decompressZstd(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const broken = new AbortController();
  const watchedSource = async function* (): AsyncGenerator<Uint8Array, void> {
    try {
      yield* source;
    } catch (error) {
      broken.abort(error);
      throw error;
    }
  };
  try {
    yield* through(watchedSource(), createZstdDecompress(DECOMPRESSION));
  } catch (error) {
    // An error of the source is passed on unchanged.
    broken.signal.throwIfAborted();
    throw new Rejection('invalidRequest', `the data is not valid zstd: ${errorMessage(error)}`);
  }
}

export function compressStream(source: AsyncIterable<Uint8Array>, compression: Compression): AsyncIterable<Uint8Array> {
  return compression === 'identity' ? source : through(source, createZstdCompress());
}

async function* through(source: AsyncIterable<Uint8Array>, transform: Transform): AsyncGenerator<Uint8Array, void> {
  // An error after the reader has left would end the process if the stream had no listener.
  transform.on('error', () => {});
  // `pipeline` reports each error on the stream too, from which the reader gets it.
  pipeline(source, transform).catch(() => {});
  try {
    yield* transform as AsyncIterable<Uint8Array>;
  } finally {
    transform.destroy();
  }
}
