/** Yields the bytes in chunks that end at these offsets, modulo the length. Equal offsets give empty chunks. */
export async function* cutBytes(bytes: Uint8Array, offsets: readonly number[]): AsyncGenerator<Uint8Array, void> {
  let from = 0;
  for (const to of offsets.map((offset) => offset % (bytes.length + 1)).sort((a, b) => a - b)) {
    yield bytes.subarray(from, to);
    from = to;
  }
  yield bytes.subarray(from);
}
