import { crc32c } from '../../../src/base/crc32c.ts';

/**
 * Returns the checksum that all files of LevelDB use. It is masked, because checked data may contain CRCs
 * (util/crc32c.h).
 */
export function maskedCrc(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/** Reads the values of LevelDB's util/coding.h in sequence. Its methods throw RangeError beyond the end. */
export class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.fixed(1);
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  /** Reads a little-endian number of this many bytes. */
  fixed(length: number): number {
    const value = this.#bytes.readUIntLE(this.#at, length);
    this.#at += length;
    return value;
  }

  bytes(length: number): Buffer {
    if (this.#at + length > this.#bytes.length) throw new RangeError('a value is longer than the rest of its record');
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  lengthPrefixed(): Buffer {
    return this.bytes(this.varint());
  }
}
