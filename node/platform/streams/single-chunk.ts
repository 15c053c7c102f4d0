/** Wraps bytes in a stream with a single chunk, or with no chunk if they are empty. */
export async function* singleChunk<Bytes extends Uint8Array>(bytes: Bytes): AsyncGenerator<Bytes, void> {
  if (bytes.length > 0) yield bytes;
}
