/** The bytes after the first one for `nil`, booleans and numbers, by that first byte. */
const FIXED_BYTES: Readonly<Record<number, number>> = {
  0xc0: 0,
  0xc2: 0,
  0xc3: 0,
  0xca: 4,
  0xcb: 8,
  0xcc: 1,
  0xcd: 2,
  0xce: 4,
  0xcf: 8,
  0xd0: 1,
  0xd1: 2,
  0xd2: 4,
  0xd3: 8,
};
/**
 * For each first byte of a value with a length: the size of the length, and whether it counts bytes (0), items (1) or
 * pairs (2).
 */
const COUNTED: Readonly<Record<number, readonly [lengthBytes: number, values: number]>> = {
  0xc4: [1, 0],
  0xc5: [2, 0],
  0xc6: [4, 0],
  0xd9: [1, 0],
  0xda: [2, 0],
  0xdb: [4, 0],
  0xdc: [2, 1],
  0xdd: [4, 1],
  0xde: [2, 2],
  0xdf: [4, 2],
};
/**
 * The first byte of an extension with one byte of data. msgpackr encodes `undefined` as such an extension of type 0.
 */
const ONE_BYTE_EXTENSION = 0xd4;

/**
 * Whether the bytes are one value of MessagePack without extensions. With extensions, a sender could make the decoder
 * compile code and regular expressions, and build huge numbers.
 */
export function isPlainPack(message: Uint8Array, valuesMax: number): boolean {
  const bytes = Buffer.from(message.buffer, message.byteOffset, message.length);
  let at = 0;
  let values = 1;
  for (let read = 0; read < values; read++) {
    const first = bytes[at++];
    if (first === undefined || values > valuesMax) return false;
    // These ranges of the first byte hold small integers, maps, arrays and strings, in this order.
    if (first < 0x80 || first >= 0xe0) continue;
    if (first < 0x90) values += 2 * (first & 0x0f);
    else if (first < 0xa0) values += first & 0x0f;
    else if (first < 0xc0) at += first & 0x1f;
    else if (first === ONE_BYTE_EXTENSION && bytes[at] === 0) at += 2;
    else if (FIXED_BYTES[first] !== undefined) at += FIXED_BYTES[first];
    else {
      const counted = COUNTED[first];
      if (counted === undefined) return false;
      const [lengthBytes, valuesPerItem] = counted;
      if (at + lengthBytes > bytes.length) return false;
      const length = bytes.readUIntBE(at, lengthBytes);
      at += lengthBytes + (valuesPerItem === 0 ? length : 0);
      values += valuesPerItem * length;
    }
  }
  return at === bytes.length;
}
