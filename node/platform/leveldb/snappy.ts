import { Cursor } from './coding.ts';

const ELEMENTS = { literal: 0, shortCopy: 1, copy: 2, farCopy: 3 } as const;
/** The longest literal whose length is in its tag. The tag of a longer one only says how many bytes its length has. */
const LENGTH_IN_TAG_MAX = 60;

/** Decompresses bytes whose checksum was verified (Snappy's format_description.txt). */
export function decompressSnappy(compressed: Buffer): Buffer {
  const input = new Cursor(compressed);
  const output = Buffer.alloc(input.varint());
  let at = 0;
  while (!input.isAtEnd) {
    const tag = input.fixed(1);
    if ((tag & 3) === ELEMENTS.literal) {
      at += readLiteral(input, tag).copy(output, at);
      continue;
    }
    const { length, distance } = readCopy(input, tag);
    // A copy may overlap its own output, so it proceeds byte by byte.
    for (const end = at + length; at < end; at += 1) output[at] = output[at - distance] ?? 0;
  }
  return output;
}

function readLiteral(input: Cursor, tag: number): Buffer {
  const length = (tag >>> 2) + 1;
  return input.bytes(length <= LENGTH_IN_TAG_MAX ? length : input.fixed(length - LENGTH_IN_TAG_MAX) + 1);
}

function readCopy(input: Cursor, tag: number): { readonly length: number; readonly distance: number } {
  const element = tag & 3;
  if (element === ELEMENTS.shortCopy) {
    return { length: ((tag >>> 2) & 7) + 4, distance: (tag >>> 5) * 256 + input.fixed(1) };
  }
  return { length: (tag >>> 2) + 1, distance: input.fixed(element === ELEMENTS.farCopy ? 4 : 2) };
}
