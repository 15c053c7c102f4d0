import { LIMITS } from '../../../src/base/limits.ts';
import { formsOf } from './secret-forms.ts';

const MASK = Buffer.from('***');
const NOTHING = Buffer.alloc(0);

/** How every identity token of a job begins. The runner does not know these tokens: any node may sign them. */
export const IDENTITY_TOKEN_START = Buffer.from('{"alg":"ES256","typ":"JWT","kid":').toString('base64url');

/** The number of leading bytes that form the lookup key of a text; each text is longer. */
const KEY_BYTES = 4;
/** At most one of this many entries in the key table is used. */
const PLACES_PER_TEXT = 16;
const PLACE_BITS_MIN = 8;
/** 2^32 divided by the golden ratio, for multiplicative hashing (Knuth, vol. 3, 6.4). */
const SPREAD = 0x9e3779b1;

/**
 * The texts to mask, indexed by their first bytes, so that the cost per byte of output hardly depends on their number.
 */
export class MaskedTexts {
  readonly #byKey = new Map<number, Buffer[]>();
  /**
   * A hash table of keys with possible collisions. For most positions of an output it shows that no text starts there.
   */
  readonly #places: Uint8Array;
  readonly #shift: number;
  /** All prefixes shorter than a key, in Latin-1, to detect a text that starts at the end of a chunk. */
  readonly #prefixes = new Set<string>();
  readonly #tokenStarts: readonly Buffer[];

  /** @param tokenStarts each is masked together with the rest of the JSON Web Token that it begins */
  constructor(values: Iterable<string>, tokenStarts: readonly string[] = []) {
    this.#tokenStarts = tokenStarts.map((start) => Buffer.from(start));
    const texts = [...[...values].flatMap(formsOf), ...this.#tokenStarts].toSorted((a, b) => b.length - a.length);
    const bits = Math.max(PLACE_BITS_MIN, Math.ceil(Math.log2(texts.length * PLACES_PER_TEXT)));
    this.#places = new Uint8Array(2 ** bits);
    this.#shift = 32 - bits;
    for (const text of texts) {
      const key = text.readInt32BE(0);
      const others = this.#byKey.get(key);
      if (others === undefined) this.#byKey.set(key, [text]);
      else others.push(text);
      this.#places[Math.imul(key, SPREAD) >>> this.#shift] = 1;
      for (let length = 1; length < KEY_BYTES; length += 1) this.#prefixes.add(text.toString('latin1', 0, length));
    }
  }

  /** The next position at which a text may start, or the length of the output. */
  nextStart(output: Buffer, from: number): number {
    const places = this.#places;
    const shift = this.#shift;
    const end = output.length - KEY_BYTES + 1;
    if (from < end) {
      let key = output.readInt32BE(from) >> 8;
      for (let at = from; at < end; at += 1) {
        key = (key << 8) | (output[at + KEY_BYTES - 1] as number);
        if (places[Math.imul(key, SPREAD) >>> shift] === 1) return at;
      }
    }
    for (let at = Math.max(from, end, 0); at < output.length; at += 1) {
      if (this.#prefixes.has(output.toString('latin1', at))) return at;
    }
    return output.length;
  }

  /**
   * The number of bytes to mask from this position. `more` means that it depends on bytes that have not arrived yet; it
   * is returned only while the output continues.
   */
  lengthAt(output: Buffer, at: number, then: 'goesOn' | 'ends'): number | 'more' {
    const left = output.length - at;
    if (left < KEY_BYTES) return then === 'goesOn' ? 'more' : 0;
    for (const text of this.#byKey.get(output.readInt32BE(at)) ?? []) {
      if (text.length > left && then === 'ends') continue;
      const length = Math.min(text.length, left);
      let same = KEY_BYTES;
      while (same < length && text[same] === output[at + same]) same += 1;
      if (same < length) continue;
      if (length < text.length) return 'more';
      return this.#tokenStarts.includes(text) ? tokenLengthAt(output, at, then) : length;
    }
    return 0;
  }
}

function tokenLengthAt(output: Buffer, at: number, then: 'goesOn' | 'ends'): number | 'more' {
  const text = output.toString('latin1', at, at + LIMITS.identityTokenLength);
  const end = text.search(/[^\w.-]/);
  if (end !== -1) return end;
  return then === 'goesOn' && text.length < LIMITS.identityTokenLength ? 'more' : text.length;
}

/** Masks one output that arrives in chunks. */
export class SecretMask {
  readonly #texts: MaskedTexts;
  /** Bytes that may be the start of a secret and are held back. */
  #held: Buffer = NOTHING;
  /** The number of bytes at the start of `#held` that belong to a secret already masked. */
  #heldMasked = 0;
  /** Whether the last bytes returned were a mask: adjacent parts of a secret share one. */
  #isMasking = false;

  constructor(texts: MaskedTexts) {
    this.#texts = texts;
  }

  /** Returns everything that can be released already; the result may share memory with the chunk. */
  push(chunk: Buffer): Buffer {
    return this.#mask(this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]), 'goesOn');
  }

  /** Returns the bytes that were held back. */
  end(): Buffer {
    return this.#mask(this.#held, 'ends');
  }

  /**
   * Texts may overlap, for example parts of the same value with different line breaks; every byte of any match is
   * masked.
   */
  #mask(output: Buffer, then: 'goesOn' | 'ends'): Buffer {
    const released: Buffer[] = [];
    let maskedTo = this.#heldMasked;
    let at = this.#texts.nextStart(output, 0);
    for (; at < output.length; at = this.#texts.nextStart(output, at + 1)) {
      const length = this.#texts.lengthAt(output, at, then);
      if (length === 'more') break;
      if (length === 0) continue;
      this.#release(released, output.subarray(maskedTo, at));
      if (!this.#isMasking) released.push(MASK);
      this.#isMasking = true;
      maskedTo = Math.max(maskedTo, at + length);
    }
    this.#release(released, output.subarray(maskedTo, at));
    this.#held = at < output.length ? Buffer.from(output.subarray(at)) : NOTHING;
    this.#heldMasked = Math.max(0, maskedTo - at);
    return released.length === 1 ? (released[0] as Buffer) : Buffer.concat(released);
  }

  #release(released: Buffer[], clear: Buffer): void {
    if (clear.length === 0) return;
    released.push(clear);
    this.#isMasking = false;
  }
}
