import { maskedLines } from '../../../src/access/secrets/secret.ts';

/** The line lengths of common encoders: base64 of coreutils, and PEM. */
const BASE64_COLUMNS = [76, 64];
/**
 * Longer texts are searched for in parts. This limits how much is held back when the output pauses, and masks parts of
 * a text too.
 */
const PART_BYTES = 64;

/** The encodings in which a secret may appear in an output, divided into parts. */
export function formsOf(value: string): readonly Buffer[] {
  const texts = new Set<string>();
  const lines = maskedLines(value);
  for (const line of lines) {
    texts.add(line);
    texts.add(encodeURIComponent(line));
    texts.add(JSON.stringify(line).slice(1, -1));
  }
  // The lines are encoded separately too: one secret holds all private variables of a GitLab job or a pipeline.
  for (const text of [...new Set([value, ...lines])].flatMap((one) => base64Of(Buffer.from(one)))) {
    texts.add(text);
    texts.add(text.replaceAll('+', '-').replaceAll('/', '_'));
  }
  return [...texts].flatMap((text) => partsOf(Buffer.from(text)));
}

/**
 * The base64 encodings of the value inside a longer text. They depend on how many preceding bytes share its first group
 * of three. Characters at the edges that also encode neighbouring bytes are left out.
 */
function base64Of(value: Buffer): readonly string[] {
  const texts: string[] = [];
  for (const before of [0, 1, 2]) {
    const bits = 8 * (before + value.length);
    const text = Buffer.concat([Buffer.alloc(before), value]).toString('base64');
    texts.push(text.slice(Math.ceil((8 * before) / 6), Math.floor(bits / 6)));
  }
  const [alone = ''] = texts;
  for (const columns of BASE64_COLUMNS) if (alone.length > columns) texts.push(...inPieces(alone, columns));
  return texts;
}

function inPieces(text: string, length: number): readonly string[] {
  const pieces: string[] = [];
  for (let at = 0; at < text.length; at += length) pieces.push(text.slice(at, at + length));
  // The last piece may be so short that it would match unrelated text.
  return pieces.filter((piece) => maskedLines(piece).length > 0);
}

/** Divides a text into parts of about the same length, so that none is very short. */
function partsOf(text: Buffer): readonly Buffer[] {
  const count = Math.ceil(text.length / PART_BYTES);
  const border = (i: number) => Math.floor((i * text.length) / count);
  return Array.from({ length: count }, (_, i) => text.subarray(border(i), border(i + 1)));
}
