import { MASKED_BYTES_MIN, maskedLines } from '../../src/access/secret.ts';
import { LIMITS } from '../../src/base/limits.ts';

const MASK = Buffer.from('***');
const LINE_BREAK: ReadonlySet<number | undefined> = new Set(Buffer.from('\r\n'));
const NOTHING = Buffer.alloc(0);

/** How every identity token of a job begins. The runner does not know these tokens: any node may sign them. */
export const IDENTITY_TOKEN_START = Buffer.from('{"alg":"ES256","typ":"JWT","kid":').toString('base64url');

/** The table of keys has at least this many slots for each key, so that few of them are set. */
const SLOTS_PER_KEY = 32;
const SLOT_BITS_MIN = 8;
/** 2^32 divided by the golden ratio, for multiplicative hashing (Knuth, vol. 3, 6.4). */
const SPREAD = 0x9e3779b1;

/** For each byte, 1 if it can be part of a token, and otherwise 0. */
const IN_TOKEN = Uint8Array.from({ length: 256 }, (_, byte) => Number(/[\w.-]/.test(String.fromCharCode(byte))));

/** The length of a key: the leading bytes by which a text to mask is looked up. Every such text is longer. */
const KEY_BYTES = 4;
/**
 * Longer texts are searched for in parts. This limits how much is buffered when the output pauses, and masks parts of
 * a text too. Encoders of base64 write lines of at least this length, so a part has at most one line break.
 */
const PART_BYTES = 64;

/**
 * The texts with one key, in Latin-1. They are sorted at their first use, so that texts with a common prefix are
 * neighbours.
 */
interface Candidates {
  texts: string[];
  isSorted: boolean;
  hasBase64: boolean;
}

/** The forms of a secret: the encodings in which it may appear in an output. */
interface Forms {
  readonly plain: readonly Buffer[];
  /** The forms in base64, which may have a line break anywhere after their key. */
  readonly base64: readonly Buffer[];
}

/** Masks one output that arrives in chunks. */
export class SecretMask {
  readonly #texts: MaskedTexts;
  /** Bytes that may be the start of a secret and are buffered. */
  #buffered: Buffer = NOTHING;
  /** The number of bytes at the start of `#buffered` that belong to a secret already masked. */
  #bufferedMasked = 0;
  /** Whether the last bytes returned were a mask: adjacent parts of a secret share one. */
  #isMasking = false;

  constructor(texts: MaskedTexts) {
    this.#texts = texts;
  }

  /** Returns everything that can be released already; the result may share memory with the chunk. */
  push(chunk: Buffer): Buffer {
    return this.#mask(this.#buffered.length === 0 ? chunk : Buffer.concat([this.#buffered, chunk]), 'goesOn');
  }

  /** Returns the bytes that were buffered. */
  end(): Buffer {
    return this.#mask(this.#buffered, 'ends');
  }

  /**
   * Returns the masked output, and buffers what may be the start of a secret. Texts may overlap, for example parts
   * of the same value with different line breaks. Every byte of any match is masked.
   */
  #mask(output: Buffer, then: 'goesOn' | 'ends'): Buffer {
    const released: Buffer[] = [];
    let maskedTo = this.#bufferedMasked;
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
    this.#buffered = at < output.length ? Buffer.from(output.subarray(at)) : NOTHING;
    this.#bufferedMasked = Math.max(0, maskedTo - at);
    return released.length === 1 ? (released[0] as Buffer) : Buffer.concat(released);
  }

  #release(released: Buffer[], clear: Buffer): void {
    if (clear.length === 0) return;
    released.push(clear);
    this.#isMasking = false;
  }
}

/**
 * The texts to mask, indexed by their first bytes, so that the cost per byte of output hardly depends on their number.
 */
export class MaskedTexts {
  readonly #byKey = new Map<number, Candidates>();
  /**
   * A hash table of keys with possible collisions. For most positions of an output it shows that no text starts there.
   */
  #slots = new Uint8Array(2 ** SLOT_BITS_MIN);
  #shift = 32 - SLOT_BITS_MIN;
  /** All prefixes shorter than a key, in Latin-1, to detect a text that starts at the end of a chunk. */
  readonly #prefixes = new Set<string>();
  readonly #tokenStarts: readonly string[];
  /** The key, as long as there is only one. The native search finds a single key faster than the table does. */
  #onlyKey: Buffer | null = null;

  /** @param tokenStarts the beginnings of tokens, each of which is masked together with the rest of its token */
  constructor(values: Iterable<string>, tokenStarts: readonly string[] = []) {
    this.#tokenStarts = tokenStarts;
    for (const start of tokenStarts) this.#addText(Buffer.from(start), 'plain');
    for (const value of values) this.add(value);
  }

  /** Adds all forms of a secret. The largest one takes some tens of milliseconds. */
  add(value: string): void {
    const forms = encodedForms(value);
    for (const kind of ['plain', 'base64'] as const) for (const form of forms[kind]) this.#addText(form, kind);
  }

  #addText(form: Buffer, kind: keyof Forms): void {
    const key = form.readInt32BE(0);
    const text = form.toString('latin1');
    const others = this.#byKey.get(key);
    if (others !== undefined) {
      others.texts.push(text);
      others.isSorted = false;
      others.hasBase64 ||= kind === 'base64';
      return;
    }
    this.#byKey.set(key, { texts: [text], isSorted: true, hasBase64: kind === 'base64' });
    this.#onlyKey = this.#byKey.size === 1 ? form.subarray(0, KEY_BYTES) : null;
    for (let length = 1; length < KEY_BYTES; length += 1) this.#prefixes.add(text.slice(0, length));
    const isFull = this.#byKey.size * SLOTS_PER_KEY > this.#slots.length;
    if (isFull) {
      this.#slots = new Uint8Array(2 * this.#slots.length);
      this.#shift -= 1;
    }
    const unmarkedKeys = isFull ? this.#byKey.keys() : [key];
    for (const unmarked of unmarkedKeys) this.#slots[Math.imul(unmarked, SPREAD) >>> this.#shift] = 1;
  }

  #candidatesFor(key: number): Candidates | undefined {
    const found = this.#byKey.get(key);
    if (found?.isSorted === false) {
      found.texts = [...new Set(found.texts)].toSorted();
      found.isSorted = true;
    }
    return found;
  }

  /** Returns the next position at which a text may start, or the length of the output if there is none. */
  nextStart(output: Buffer, from: number): number {
    const slots = this.#slots;
    const shift = this.#shift;
    const end = output.length - KEY_BYTES + 1;
    if (this.#onlyKey !== null) {
      const at = output.indexOf(this.#onlyKey, from);
      if (at !== -1) return at;
    } else if (from < end) {
      let key = output.readInt32BE(from) >> 8;
      for (let at = from; at < end; at += 1) {
        key = (key << 8) | (output[at + KEY_BYTES - 1] as number);
        if (slots[Math.imul(key, SPREAD) >>> shift] === 1) return at;
      }
    }
    for (let at = Math.max(from, end, 0); at < output.length; at += 1) {
      if (this.#prefixes.has(output.toString('latin1', at))) return at;
    }
    return output.length;
  }

  /**
   * Returns the number of bytes to mask from this position. `more` means that the number depends on bytes that have not
   * arrived yet, and is returned only while the output continues.
   */
  lengthAt(output: Buffer, at: number, then: 'goesOn' | 'ends'): number | 'more' {
    const left = output.length - at;
    if (left < KEY_BYTES) return then === 'goesOn' ? 'more' : 0;
    const { texts = [], hasBase64 = false } = this.#candidatesFor(output.readInt32BE(at)) ?? {};
    let longest = 0;
    let skipped = 0;
    // The texts from `low` to `high` match the output in their first `same` bytes, apart from a skipped line break.
    for (let low = 0, high = texts.length, same = KEY_BYTES; low < high; same += 1) {
      const first = texts[low] as string;
      if (first.length === same) {
        const length = this.#tokenStarts.includes(first) ? tokenLengthAt(output, at, then) : same + skipped;
        if (length === 'more') return length;
        longest = Math.max(longest, length);
        low += 1;
      }
      while (hasBase64 && skipped < LINE_BREAK.size && LINE_BREAK.has(output[at + same + skipped])) skipped += 1;
      const byte = output[at + same + skipped];
      if (byte === undefined) return low < high && then === 'goesOn' ? 'more' : longest;
      low = firstFrom(byte, same, texts, low, high);
      high = firstFrom(byte + 1, same, texts, low, high);
    }
    return longest;
  }
}

/**
 * Returns the index of the first of the sorted texts in a range whose byte at a position is at least `byte`, or the end
 * of the range.
 */
function firstFrom(byte: number, position: number, texts: readonly string[], from: number, to: number): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((texts[middle] as string).charCodeAt(position) < byte) low = middle + 1;
    else high = middle;
  }
  return low;
}

function tokenLengthAt(output: Buffer, at: number, then: 'goesOn' | 'ends'): number | 'more' {
  const most = Math.min(output.length - at, LIMITS.identityTokenLength);
  for (let length = 0; length < most; length += 1) if (IN_TOKEN[output[at + length] as number] === 0) return length;
  return then === 'goesOn' && most < LIMITS.identityTokenLength ? 'more' : most;
}

/** Returns the encodings in which a secret may appear in an output, divided into parts. */
export function encodedForms(value: string): Forms {
  const lines = maskedLines(value);
  const plain = lines.flatMap((line) => [line, encodeURIComponent(line), JSON.stringify(line).slice(1, -1)]);
  // The lines are encoded separately too: one secret holds all private variables of a GitLab job or a pipeline.
  const encoded = [...new Set([value, ...lines])].flatMap((text) => base64Alignments(Buffer.from(text)));
  const base64 = splitIntoParts(encoded.flatMap((text) => [text, text.replaceAll('+', '-').replaceAll('/', '_')]));
  // A line break within the key of a part hides that part, so the rest after such a break is searched for too.
  const rests = base64.map((part) => part.subarray(KEY_BYTES - 1));
  return {
    plain: splitIntoParts(plain),
    base64: [...base64, ...rests].filter(({ length }) => length >= MASKED_BYTES_MIN),
  };
}

/**
 * Returns the base64 encodings of the value inside a longer text. They depend on how many preceding bytes share its
 * first group of three. Characters at the edges that also encode neighbouring bytes are left out.
 */
function base64Alignments(value: Buffer): readonly string[] {
  return [0, 1, 2].map((before) => {
    const bits = 8 * (before + value.length);
    const text = Buffer.concat([Buffer.alloc(before), value]).toString('base64');
    return text.slice(Math.ceil((8 * before) / 6), Math.floor(bits / 6));
  });
}

/** Divides each text into parts of about the same length, so that none is very short. */
function splitIntoParts(texts: readonly string[]): readonly Buffer[] {
  return [...new Set(texts)].flatMap((whole) => {
    const text = Buffer.from(whole);
    const count = Math.ceil(text.length / PART_BYTES);
    const border = (i: number) => Math.floor((i * text.length) / count);
    return Array.from({ length: count }, (_, i) => text.subarray(border(i), border(i + 1)));
  });
}
