import type { Configuration, Message, NodeId, SnapshotMeta } from '../../../raft/index.ts';
import { unreachable } from '../../../src/base/errors.ts';
import { decodeEntries, encodeEntries } from '../storage/block-codec.ts';

/**
 * Raft messages between nodes. Frame: version u8 · kind u8 · term · from · to · the fields of the kind, in the order of
 * `writeContent`. The number of a kind is never reused.
 */
const VERSION = 1;
const KIND_CODES = {
  requestVote: 1,
  requestVoteResponse: 2,
  appendEntries: 3,
  appendEntriesResponse: 4,
  heartbeat: 5,
  heartbeatResponse: 6,
  installSnapshot: 7,
  readIndex: 8,
  readIndexResponse: 9,
  timeoutNow: 10,
} as const satisfies Record<Message['kind'], number>;
const KINDS = new Map(Object.entries(KIND_CODES).map(([kind, code]) => [code as number, kind as Message['kind']]));

/** The initial buffer size, which suffices for every message without entries or a configuration. */
const SMALL_MESSAGE_BYTES = 256;

export function encodeMessage(message: Message): Uint8Array {
  const entries = message.kind === 'appendEntries' ? encodeEntries(message.entries) : null;
  const writer = new RecordWriter(SMALL_MESSAGE_BYTES + (entries?.length ?? 0));
  writer.u8(VERSION).u8(KIND_CODES[message.kind]).number(message.term).text(message.from).text(message.to);
  writeContent(writer, message);
  if (entries !== null) writer.rest(entries);
  return writer.done();
}

/**
 * Returns null for a malformed frame or an unknown version. The entries are views into `frame`, which must not be
 * modified.
 */
export function decodeMessage(frame: Uint8Array): Message | null {
  try {
    const reader = new RecordReader(frame);
    if (reader.u8() !== VERSION) return null;
    const kind = KINDS.get(reader.u8());
    if (kind === undefined) return null;
    const message = readContent(reader, kind, {
      term: reader.number(),
      from: reader.text() as NodeId,
      to: reader.text() as NodeId,
    });
    reader.end();
    return message;
  } catch {
    // The frame is malformed, which the caller learns from the null.
    return null;
  }
}

function writeContent(writer: RecordWriter, message: Message): void {
  switch (message.kind) {
    case 'requestVote':
      writer.flag(message.phase === 'vote').flag(message.reason === 'transfer');
      writer.number(message.lastLogIndex).number(message.lastLogTerm);
      return;
    case 'requestVoteResponse':
      writer.flag(message.phase === 'vote').flag(message.granted);
      return;
    case 'appendEntries':
      writer.number(message.prevLogIndex).number(message.prevLogTerm).number(message.leaderCommit);
      writer.flag(message.session !== null).text(message.session ?? '');
      return;
    case 'appendEntriesResponse':
      writer.flag(message.success).number(message.index).number(message.hintIndex).number(message.hintTerm);
      writer.text(message.session);
      return;
    case 'heartbeat':
      writer.number(message.commit).number(message.readRound).number(message.sentTick);
      return;
    case 'heartbeatResponse':
      writer.number(message.readRound).number(message.sentTick).text(message.session).number(message.lastIndex);
      return;
    case 'installSnapshot':
      writeSnapshotMeta(writer, message.snapshot);
      return;
    case 'readIndex':
      writer.number(message.id).text(message.session);
      return;
    case 'readIndexResponse':
      writer
        .number(message.id)
        .text(message.session)
        .flag(message.index !== null)
        .number(message.index ?? 0);
      return;
    case 'timeoutNow':
      writer.number(message.expectedLastIndex);
      return;
    default:
      unreachable(message);
  }
}

/**
 * Reads the fields of a message. The properties of the object literals must stay in the order of the bytes, because
 * they are evaluated in that order.
 */
function readContent(
  reader: RecordReader,
  kind: Message['kind'],
  envelope: { readonly term: number; readonly from: NodeId; readonly to: NodeId },
): Message {
  switch (kind) {
    case 'requestVote':
      return {
        kind,
        ...envelope,
        phase: reader.flag() ? 'vote' : 'preVote',
        reason: reader.flag() ? 'transfer' : 'timeout',
        lastLogIndex: reader.number(),
        lastLogTerm: reader.number(),
      };
    case 'requestVoteResponse':
      return { kind, ...envelope, phase: reader.flag() ? 'vote' : 'preVote', granted: reader.flag() };
    case 'appendEntries':
      return {
        kind,
        ...envelope,
        prevLogIndex: reader.number(),
        prevLogTerm: reader.number(),
        leaderCommit: reader.number(),
        session: readNullable(reader.flag(), reader.text()),
        entries: decodeEntries(reader.rest()),
      };
    case 'appendEntriesResponse':
      return {
        kind,
        ...envelope,
        success: reader.flag(),
        index: reader.number(),
        hintIndex: reader.number(),
        hintTerm: reader.number(),
        session: reader.text(),
      };
    case 'heartbeat':
      return {
        kind,
        ...envelope,
        commit: reader.number(),
        readRound: reader.number(),
        sentTick: reader.number(),
      };
    case 'heartbeatResponse':
      return {
        kind,
        ...envelope,
        readRound: reader.number(),
        sentTick: reader.number(),
        session: reader.text(),
        lastIndex: reader.number(),
      };
    case 'installSnapshot':
      return { kind, ...envelope, snapshot: readSnapshotMeta(reader) };
    case 'readIndex':
      return { kind, ...envelope, id: reader.number(), session: reader.text() };
    case 'readIndexResponse':
      return {
        kind,
        ...envelope,
        id: reader.number(),
        session: reader.text(),
        index: readNullable(reader.flag(), reader.number()),
      };
    case 'timeoutNow':
      return { kind, ...envelope, expectedLastIndex: reader.number() };
    default:
      return unreachable(kind);
  }
}

function readNullable<Value>(present: boolean, value: Value): Value | null {
  if (present) return value;
  if (value !== 0 && value !== '') throw new MalformedRecord('an unexpected value');
  return null;
}

function writeSnapshotMeta(writer: RecordWriter, { index, term, configuration }: SnapshotMeta): void {
  writer.number(index).number(term);
  const { voters, outgoing, learners, learnersNext } = configuration;
  for (const nodes of [voters, outgoing, learners, learnersNext]) writer.texts(nodes);
}

function readSnapshotMeta(reader: RecordReader): SnapshotMeta {
  return { index: reader.number(), term: reader.number(), configuration: readConfiguration(reader) };
}

function readConfiguration(reader: RecordReader): Configuration {
  const nodes = (): readonly NodeId[] => reader.texts() as NodeId[];
  return { voters: nodes(), outgoing: nodes(), learners: nodes(), learnersNext: nodes() };
}

/** Writes small binary records, all little endian: numbers as 8 bytes, strings preceded by their length. */
class RecordWriter {
  #bytes: Buffer;
  #offset = 0;

  constructor(expectedBytes: number) {
    this.#bytes = Buffer.allocUnsafe(expectedBytes);
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#offset = this.#bytes.writeUInt8(value, this.#offset);
    return this;
  }

  /** Writes a number as a double, which is exact for integers up to 2^53. */
  number(value: number): this {
    this.#reserve(8);
    this.#offset = this.#bytes.writeDoubleLE(value, this.#offset);
    return this;
  }

  flag(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }

  text(value: string): this {
    const length = Buffer.byteLength(value);
    this.#reserve(2 + length);
    this.#offset = this.#bytes.writeUInt16LE(length, this.#offset);
    this.#offset += this.#bytes.write(value, this.#offset);
    return this;
  }

  texts(values: readonly string[]): this {
    this.#reserve(2);
    this.#offset = this.#bytes.writeUInt16LE(values.length, this.#offset);
    for (const value of values) this.text(value);
    return this;
  }

  /** Appends the remaining bytes of the record, without a length. */
  rest(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#offset);
    this.#offset += bytes.length;
    return this;
  }

  done(): Uint8Array {
    return this.#bytes.subarray(0, this.#offset);
  }

  #reserve(bytes: number): void {
    if (this.#offset + bytes <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, this.#offset + bytes));
    larger.set(this.#bytes.subarray(0, this.#offset));
    this.#bytes = larger;
  }
}

/** A record that is too short or has an unexpected value. The codec that uses the reader catches it. */
class MalformedRecord extends Error {
  override readonly name = 'MalformedRecord';
}

class RecordReader {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  u8(): number {
    return this.#bytes.readUInt8(this.#advance(1));
  }

  /** Reads a count, which is an integer from 0 to 2^53 - 1. Any other number is malformed. */
  number(): number {
    const value = this.#bytes.readDoubleLE(this.#advance(8));
    if (!Number.isSafeInteger(value) || value < 0) throw new MalformedRecord('not a count');
    return value;
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) throw new MalformedRecord('not a flag');
    return value === 1;
  }

  text(): string {
    const length = this.#bytes.readUInt16LE(this.#advance(2));
    const start = this.#advance(length);
    return this.#bytes.toString('utf8', start, start + length);
  }

  texts(): string[] {
    const count = this.#bytes.readUInt16LE(this.#advance(2));
    if (count * 2 > this.#bytes.length - this.#offset) throw new MalformedRecord('truncated');
    return Array.from({ length: count }, () => this.text());
  }

  /** Returns the remaining bytes as a view, not a copy. */
  rest(): Uint8Array {
    const start = this.#offset;
    this.#offset = this.#bytes.length;
    return this.#bytes.subarray(start);
  }

  end(): void {
    if (this.#offset !== this.#bytes.length) throw new MalformedRecord('unexpected bytes after the end');
  }

  #advance(bytes: number): number {
    const start = this.#offset;
    if (start + bytes > this.#bytes.length) throw new MalformedRecord('truncated');
    this.#offset = start + bytes;
    return start;
  }
}
