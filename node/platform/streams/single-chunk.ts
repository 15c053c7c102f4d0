/** Bytes in memory as the single-chunk stream that the stores accept. */
export async function* singleChunk<Bytes extends Uint8Array>(bytes: Bytes): AsyncGenerator<Bytes, void> {
  if (bytes.length > 0) yield bytes;
}
