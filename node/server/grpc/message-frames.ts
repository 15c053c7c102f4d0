import type { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { gunzip, inflate } from 'node:zlib';
import { create, type DescMessage, type MessageInitShape, ScalarType, toBinary } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { errorCode } from '../../../src/base/errors.ts';
import { GRPC_LIMITS } from './limits.ts';
import { CallStatus, status } from './status.ts';

/** The size of a message's prefix: one byte that says whether it is compressed, and four for its length. */
const PREFIX_BYTES = 5;

const DECOMPRESS = new Map([
  ['gzip', promisify(gunzip)],
  ['deflate', promisify(inflate)],
]);

export const ACCEPTED_ENCODINGS = ['identity', ...DECOMPRESS.keys()].join(',');

/**
 * Splits the body of a request into messages, with backpressure: the client can be at most one HTTP/2 flow-control
 * window ahead of the handler.
 */
export class MessageReader {
  readonly #stream: Readable;
  readonly #encoding: string;
  readonly #chunks: Buffer[] = [];
  #buffered = 0;
  #wanted = 0;
  #state: 'open' | 'ended' | 'stopped';
  #wake: (() => void) | null = null;

  /** @param encoding the encoding of the messages that are marked as compressed */
  constructor(stream: Readable, encoding: string) {
    this.#stream = stream;
    this.#encoding = encoding;
    // An empty request can end before it is read, for example during authentication, so `end` may already have fired.
    this.#state = stream.readableEnded ? 'ended' : 'open';
    stream.on('data', (chunk: Buffer) => this.#add(chunk));
    stream.on('end', () => {
      if (this.#state === 'open') this.#state = 'ended';
      this.#wake?.();
    });
  }

  /**
   * Returns the next message, or null after the last one.
   * @throws CallStatus
   */
  async next(): Promise<Buffer | null> {
    if (this.#buffered < PREFIX_BYTES) await this.#fill(PREFIX_BYTES);
    if (this.#buffered === 0 && this.#state === 'ended') return null;
    const prefix = this.#consume(PREFIX_BYTES);
    const length = prefix.readUInt32BE(1);
    if (length > GRPC_LIMITS.messageBytes) throw messageTooLarge();
    if (this.#buffered < length) await this.#fill(length);
    const bytes = this.#consume(length);
    return prefix[0] === 0 ? bytes : await decompressed(bytes, this.#encoding);
  }

  /** Discards the rest of the request. */
  stop(): void {
    this.#state = 'stopped';
    this.#chunks.length = 0;
    this.#buffered = 0;
    this.#wake?.();
  }

  #add(chunk: Buffer): void {
    if (this.#state === 'stopped') return;
    this.#chunks.push(chunk);
    this.#buffered += chunk.length;
    if (this.#wake === null) this.#stream.pause();
    else if (this.#buffered >= this.#wanted) this.#wake();
  }

  /** Resolves once there are this many bytes, or no more will come. */
  #fill(bytes: number): Promise<void> | undefined {
    if (this.#state !== 'open') return undefined;
    this.#wanted = bytes;
    this.#stream.resume();
    return new Promise((resolve) => {
      this.#wake = () => {
        this.#wake = null;
        resolve();
      };
    });
  }

  /**
   * Removes the next bytes from the buffer. They are copied, because a chunk shares its memory with those of other
   * calls.
   */
  #consume(length: number): Buffer {
    if (this.#state === 'stopped') throw new CallStatus(status.CANCELLED, 'cancelled');
    if (this.#buffered < length) throw new CallStatus(status.INTERNAL, 'the request ends within a message');
    const bytes = Buffer.allocUnsafe(length);
    let at = 0;
    let used = 0;
    for (const chunk of this.#chunks) {
      const copied = chunk.copy(bytes, at);
      at += copied;
      if (copied < chunk.length) {
        this.#chunks[used] = chunk.subarray(copied);
        break;
      }
      used += 1;
    }
    this.#chunks.splice(0, used);
    this.#buffered -= length;
    return bytes;
  }
}

function messageTooLarge(): CallStatus {
  return new CallStatus(status.RESOURCE_EXHAUSTED, `a message may have at most ${GRPC_LIMITS.messageBytes} bytes`);
}

async function decompressed(bytes: Buffer, encoding: string): Promise<Buffer> {
  if (encoding === 'identity') return bytes;
  const decompress = DECOMPRESS.get(encoding);
  if (decompress === undefined) {
    throw new CallStatus(status.UNIMPLEMENTED, `the encoding ${JSON.stringify(encoding)} is not supported`);
  }
  try {
    return await decompress(bytes, { maxOutputLength: GRPC_LIMITS.messageBytes });
  } catch (error) {
    if (errorCode(error) === 'ERR_BUFFER_TOO_LARGE') throw messageTooLarge();
    throw new CallStatus(status.INTERNAL, `a message is not valid ${encoding}`);
  }
}

/**
 * Encodes a message with its prefix, as parts that are sent one after the other.
 * @throws CallStatus if the message is too large
 */
export type MessageWriter = (message: object) => readonly Uint8Array[];

const NOTHING = new Uint8Array(0);

export function messageWriter(type: DescMessage): MessageWriter {
  const whole: MessageWriter = (message) =>
    framed(toBinary(type, create(type, message as MessageInitShape<DescMessage>)), NOTHING);
  const [field, ...others] = type.fields;
  if (field?.fieldKind !== 'scalar' || field.scalar !== ScalarType.BYTES || others.length > 0) return whole;
  // A message with only a bytes field, such as a chunk of a download, is sent without copying the bytes. `toBinary`
  // would copy them twice, which halves the rate of reading a large blob.
  return (message) => {
    const bytes = (message as Record<string, Uint8Array | undefined>)[field.localName];
    if (bytes === undefined || bytes.length === 0) return whole(message);
    return framed(new BinaryWriter().tag(field.number, WireType.LengthDelimited).uint32(bytes.length).finish(), bytes);
  };
}

function framed(copied: Uint8Array, rest: Uint8Array): readonly Uint8Array[] {
  const length = copied.length + rest.length;
  if (length > GRPC_LIMITS.messageBytes) throw messageTooLarge();
  const head = Buffer.allocUnsafe(PREFIX_BYTES + copied.length);
  head[0] = 0;
  head.writeUInt32BE(length, 1);
  head.set(copied, PREFIX_BYTES);
  return rest.length === 0 ? [head] : [head, rest];
}
