/** Yields bytes in memory as a stream with one chunk, or none if they are empty, as the stores accept it. */
export async function* singleChunk<Bytes extends Uint8Array>(bytes: Bytes): AsyncGenerator<Bytes, void> {
  if (bytes.length > 0) yield bytes;
}
