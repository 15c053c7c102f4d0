import type { CaseReport } from '../../../../src/testing/report.ts';
import { type MaskedTexts, SecretMask } from '../../../../node/platform/secret-mask.ts';
import type { RunSecrets } from '../project/run-secrets.ts';
import { entityOf, XML_DECLARATION } from '../results/markup.ts';
import { type XmlAttributes, readXml, type XmlReader } from '../results/read-xml.ts';
import type { RunReport } from '../results/run-report.ts';

/** The output is kept in buffers of about this size, outside the limited heap of the thread. */
const PIECE_BYTES = 64 * 1024;

type Secrets = Pick<RunSecrets, 'mask' | 'areIn'>;

export interface MaskedXml {
  /** The masked file, or null if the original is intact and contains no secret. */
  readonly bytes: Buffer<ArrayBuffer> | null;
  /** Why the rest of the file is left out, or null if it is complete. */
  readonly damage: string | null;
}

/** Masks the command, the names of cases and the notices. The output of batches was masked when it arrived. */
export function maskReport(report: RunReport, secrets: Secrets): RunReport {
  const mask = (text: string): string => secrets.mask(text);
  return {
    ...report,
    command: report.command.map(mask),
    cases: report.cases.map((one) => maskNames(one, secrets)),
    ...(report.notices && { notices: report.notices.map(mask) }),
  };
}

/** Masks the names of a case, because the id of a test may contain its parameters. */
export function maskNames(one: CaseReport, secrets: Secrets): CaseReport {
  const { test, suite, name, file, selector } = one;
  if (!secrets.areIn([test, suite, name, file, ...(selector ?? [])].join(' '))) return one;
  const mask = (text: string): string => secrets.mask(text);
  return {
    ...one,
    test: test && mask(test),
    suite: mask(suite),
    name: mask(name),
    ...(file && { file: mask(file) }),
    ...(selector && { selector: selector.map(mask) }),
  };
}

/**
 * Masks texts and attributes after decoding them, so that no escape or encoding hides a secret. Comments are dropped.
 */
export async function maskXml(content: AsyncIterable<Uint8Array>, texts: MaskedTexts): Promise<MaskedXml> {
  const decoded = new ObservedMask(texts);
  const raw = new ObservedMask(texts);
  const writer = new MaskingWriter(decoded);
  async function* observed(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of content) {
      raw.push(Buffer.from(chunk));
      yield chunk;
    }
    raw.end();
  }
  const damage = await readXml('', writer, observed()).then(
    () => null,
    ({ message }: Error) => message,
  );
  return { bytes: damage !== null || raw.hasMasked || decoded.hasMasked ? writer.bytes() : null, damage };
}

/**
 * Masks one text after the other, and notes whether it has changed any. The results are in Latin-1, because a piece can
 * end inside a character.
 */
class ObservedMask {
  hasMasked = false;
  readonly #texts: MaskedTexts;
  #mask: SecretMask;
  /** The input that was pushed and is not released yet. */
  #buffered = '';

  constructor(texts: MaskedTexts) {
    this.#texts = texts;
    this.#mask = new SecretMask(texts);
  }

  push(piece: Buffer): string {
    if (!this.hasMasked) this.#buffered += piece.toString('latin1');
    return this.#compare(this.#mask.push(piece));
  }

  end(): string {
    const rest = this.#compare(this.#mask.end());
    this.hasMasked ||= this.#buffered !== '';
    this.#mask = new SecretMask(this.#texts);
    return rest;
  }

  #compare(released: Buffer): string {
    const text = released.toString('latin1');
    this.hasMasked ||= !this.#buffered.startsWith(text);
    this.#buffered = this.#buffered.slice(text.length);
    return text;
  }
}

class MaskingWriter implements XmlReader {
  readonly #mask: ObservedMask;
  readonly #pieces: Buffer[] = [];
  /** The output that is not in `#pieces` yet, with one Latin-1 character for each byte. */
  #pending = XML_DECLARATION;

  constructor(mask: ObservedMask) {
    this.#mask = mask;
  }

  open(element: string, attributes: XmlAttributes): void {
    this.#writeText(this.#mask.end());
    const written = Object.entries(attributes).map(
      ([name, value = '']) => ` ${this.#masked(name)}="${this.#masked(value).replaceAll(/[&<>"\t\r\n]/g, entityOf)}"`,
    );
    this.#write(`<${this.#masked(element)}${written.join('')}>`);
  }

  text(piece: string): void {
    this.#writeText(this.#mask.push(Buffer.from(piece)));
  }

  close(element: string): void {
    this.#writeText(this.#mask.end());
    this.#write(`</${this.#masked(element)}>`);
  }

  bytes(): Buffer<ArrayBuffer> {
    return Buffer.concat([...this.#pieces, Buffer.from(this.#pending, 'latin1')]);
  }

  #masked(text: string): string {
    return this.#mask.push(Buffer.from(text)) + this.#mask.end();
  }

  #writeText(text: string): void {
    this.#write(text.replaceAll(/[&<>]/g, entityOf));
  }

  #write(text: string): void {
    this.#pending += text;
    if (this.#pending.length < PIECE_BYTES) return;
    this.#pieces.push(Buffer.from(this.#pending, 'latin1'));
    this.#pending = '';
  }
}
