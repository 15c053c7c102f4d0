import { MASKED_BYTES_MIN, maskedLines } from '../../../src/access/secret.ts';

/** The number of leading bytes by which a form is looked up; each form is longer. */
export const KEY_BYTES = 4;
/**
 * Longer texts are searched for in parts. This limits how much is held back when the output pauses, and masks parts of
 * a text too. Encoders of base64 write lines of at least this length, so a part has at most one line break.
 */
const PART_BYTES = 64;

export interface Forms {
  readonly plain: readonly Buffer[];
  /** These may have a line break at any place after their key. */
  readonly base64: readonly Buffer[];
}

/** The encodings in which a secret may appear in an output, divided into parts. */
export function formsOf(value: string): Forms {
  const lines = maskedLines(value);
  const plain = lines.flatMap((line) => [line, encodeURIComponent(line), JSON.stringify(line).slice(1, -1)]);
  // The lines are encoded separately too: one secret holds all private variables of a GitLab job or a pipeline.
  const encoded = [...new Set([value, ...lines])].flatMap((text) => base64Of(Buffer.from(text)));
  const base64 = partsOf(encoded.flatMap((text) => [text, text.replaceAll('+', '-').replaceAll('/', '_')]));
  // If the key of a part has a line break, what follows it is found.
  const rests = base64.map((part) => part.subarray(KEY_BYTES - 1));
  return { plain: partsOf(plain), base64: [...base64, ...rests].filter(({ length }) => length >= MASKED_BYTES_MIN) };
}

/**
 * The base64 encodings of the value inside a longer text. They depend on how many preceding bytes share its first group
 * of three. Characters at the edges that also encode neighbouring bytes are left out.
 */
function base64Of(value: Buffer): readonly string[] {
  return [0, 1, 2].map((before) => {
    const bits = 8 * (before + value.length);
    const text = Buffer.concat([Buffer.alloc(before), value]).toString('base64');
    return text.slice(Math.ceil((8 * before) / 6), Math.floor(bits / 6));
  });
}

/** Divides each text into parts of about the same length, so that none is very short. */
function partsOf(texts: readonly string[]): readonly Buffer[] {
  return [...new Set(texts)].flatMap((one) => {
    const text = Buffer.from(one);
    const count = Math.ceil(text.length / PART_BYTES);
    const border = (i: number) => Math.floor((i * text.length) / count);
    return Array.from({ length: count }, (_, i) => text.subarray(border(i), border(i + 1)));
  });
}
