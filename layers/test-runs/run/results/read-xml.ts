import { createReadStream } from 'node:fs';
import { TextDecoder } from 'node:util';
import { SAXParser } from 'sax';

/** The parser passes text on in pieces, but holds a whole attribute or comment in memory. */
const ATTRIBUTE_MAX_LENGTH = 8 * 1024 * 1024;
/**
 * Matches the errors that are ignored: frameworks write references such as `&#0;`, and empty lines before the
 * declaration.
 */
const HARMLESS_ERROR = /^(?:Invalid character (?:entity|in entity name)|XML declaration not at the start)/;

export type XmlAttributes = Readonly<Record<string, string | undefined>>;

/** Receives the parts of an XML document in their order. */
export interface XmlReader {
  open(element: string, attributes: XmlAttributes): void;
  /** Receives text. A long text comes in several pieces. */
  text?(piece: string): void;
  close?(element: string): void;
}

/**
 * Reads a file as a stream. Entities that the file declares are neither fetched nor expanded.
 * @param content is read instead of the file on the disk
 * @throws Error at the first damage, after the reader has received all that precedes it
 */
export async function readXml(file: string, reader: XmlReader, content?: AsyncIterable<Uint8Array>): Promise<void> {
  const parser = new SAXParser(true, { maxBufferLength: ATTRIBUTE_MAX_LENGTH, multipleDocuments: true });
  parser.onopentag = ({ name, attributes }) => reader.open(name, attributes);
  parser.onclosetag = (name) => reader.close?.(name);
  parser.ontext = parser.oncdata = (piece) => reader.text?.(piece);
  parser.onerror = ({ message }) => {
    if (!HARMLESS_ERROR.test(message))
      throw new Error(`line ${parser.line + 1} is not valid XML (${message.split('\n')[0]})`);
    parser.resume();
  };
  for await (const piece of decode(content ?? createReadStream(file))) parser.write(piece).flush();
  if (!parser.closedRoot) throw new Error(parser.sawRoot ? 'it is truncated' : 'it is empty');
}

/**
 * Decodes a file in the encoding that its beginning shows. Invalid bytes become U+FFFD, because tests print anything.
 */
async function* decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let decoder: TextDecoder | undefined;
  for await (const chunk of chunks) {
    decoder ??= decoderFor(Buffer.from(chunk));
    yield decoder.decode(chunk, { stream: true });
  }
}

function decoderFor(beginning: Buffer): TextDecoder {
  const text = beginning.toString('latin1');
  if (text.startsWith('\xff\xfe') || text.startsWith('<\0')) return new TextDecoder('utf-16le');
  if (text.startsWith('\xfe\xff') || text.startsWith('\0<')) return new TextDecoder('utf-16be');
  // A declaration of UTF-16 that is readable byte by byte is wrong, so it is ignored. .NET programs often write one.
  const declared = /^\s*<\?xml[^>]*\sencoding\s*=\s*["'](?!utf-16)([\w-]+)/i.exec(text)?.[1];
  try {
    return new TextDecoder(declared);
  } catch {
    // The declared encoding is unknown, so the file is read as UTF-8.
    return new TextDecoder();
  }
}
