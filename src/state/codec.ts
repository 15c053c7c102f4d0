import { Packr } from 'msgpackr';
import { crc32c } from '../base/crc32c.ts';
import type { Timestamp } from '../base/time.ts';
import { Fault, Rejection } from '../base/errors.ts';
import type { Job } from '../jobs/job.ts';
import { compactJob } from '../jobs/compact-job.ts';
import { isObject } from '../base/checks.ts';
import { type Command, type EntryPayload, isProposal, type Proposal } from './proposal.ts';
import { fromStoredCommand, fromStoredRecord, toStoredCommand, toStoredRecord } from './stored-names.ts';
import type { StateTable, StateTables } from './tables/tables.ts';

/**
 * The encoding of log entries and of records of the state. Each begins with its version. An unknown version is refused.
 *
 *     proposal   version u8 · MessagePack
 *     entry      version u8 · at f64 · count u32 · for each proposal: length u32 · its bytes     (big-endian)
 *     record     version u8 · MessagePack · in version 3, the CRC-32C of both u32
 *
 * An entry only frames its proposals: a leader packs what other nodes encoded and does not decode it.
 */
const PROPOSAL_VERSION = 1;
const ENTRY_VERSION = 1;
/**
 * In version 2, jobs are stored without their plan, which follows from the spec. Plans of version 1 may lack new
 * fields.
 */
const RECORD_VERSION = 2;
const READABLE_RECORD_VERSIONS: readonly number[] = [1, RECORD_VERSION];
/**
 * Records of this version end with a checksum. If damage makes the version read as 1 or 2, the record is still refused,
 * because the checksum follows its MessagePack.
 */
const CHECKED_RECORD_VERSION = 3;
const CHECKSUM_BYTES = 4;

/**
 * The first bytes of every proposal: its version, and the header of a MessagePack map of four fields. The first field
 * is the principal.
 */
export const PROPOSAL_START = [PROPOSAL_VERSION, 0xde, 0, 4] as const;

const AT_OFFSET = 1;
const COUNT_OFFSET = 9;
const HEADER_BYTES = 13;
const LENGTH_BYTES = 4;

/**
 * Uses plain maps instead of msgpackr's record extension, so that any MessagePack reader can read them and a damaged
 * message cannot define record structures.
 */
const packr = new Packr({ useRecords: false, int64AsType: 'number' });

export interface DecodedEntry extends EntryPayload {
  /** The number of proposals that could not be read. Every replica leaves out the same ones. */
  readonly malformed: number;
}

export function encodeProposal(proposal: Proposal): Uint8Array {
  return encode(PROPOSAL_VERSION, { ...proposal, commands: proposal.commands.map(toStoredCommand) });
}

/** @throws Rejection `wrongVersion`; Fault `corrupt` */
export function decodeProposal(bytes: Uint8Array): Proposal {
  const proposal = decode(PROPOSAL_VERSION, 'a proposal', bytes);
  if (!isProposal(proposal)) throw new Fault('corrupt', 'a proposal is malformed');
  return { ...proposal, commands: proposal.commands.map((command) => fromStoredCommand(command) as Command) };
}

/**
 * Frames encoded proposals as one entry.
 * @param proposals the results of `encodeProposal`
 */
export function packEntry(at: Timestamp, proposals: readonly Uint8Array[]): Uint8Array {
  let length = HEADER_BYTES;
  for (const proposal of proposals) length += LENGTH_BYTES + proposal.length;
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  bytes[0] = ENTRY_VERSION;
  view.setFloat64(AT_OFFSET, at);
  view.setUint32(COUNT_OFFSET, proposals.length);
  let offset = HEADER_BYTES;
  for (const proposal of proposals) {
    view.setUint32(offset, proposal.length);
    bytes.set(proposal, offset + LENGTH_BYTES);
    offset += LENGTH_BYTES + proposal.length;
  }
  return bytes;
}

export function encodeEntry(entry: EntryPayload): Uint8Array {
  return packEntry(entry.at, entry.proposals.map(encodeProposal));
}

/**
 * Decodes an entry, and leaves out the proposals that cannot be read.
 * @throws Rejection `wrongVersion`; Fault `corrupt` if the framing is broken, which the storage and the network should
 *   have detected
 */
export function decodeEntry(bytes: Uint8Array): DecodedEntry {
  expectVersion(ENTRY_VERSION, 'an entry', bytes);
  if (bytes.length < HEADER_BYTES) throw new Fault('corrupt', 'an entry of the log is too short');
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const count = view.getUint32(COUNT_OFFSET);
  const proposals: Proposal[] = [];
  let offset = HEADER_BYTES;
  for (let i = 0; i < count; i += 1) {
    const start = offset + LENGTH_BYTES;
    if (start > bytes.length) throw new Fault('corrupt', 'an entry of the log is truncated');
    offset = start + view.getUint32(offset);
    if (offset > bytes.length) throw new Fault('corrupt', 'an entry of the log is truncated');
    const proposal = tryDecodeProposal(bytes.subarray(start, offset));
    if (proposal !== null) proposals.push(proposal);
  }
  if (offset !== bytes.length) throw new Fault('corrupt', 'an entry of the log has trailing bytes');
  return { at: view.getFloat64(AT_OFFSET), proposals, malformed: count - proposals.length };
}

/** Whether a record is stored with a checksum. `checked` needs the feature `valueChecksums`. */
export type RecordFormat = 'plain' | 'checked';

/** Encodes the value of one record of the state for the storage. */
export function encodeRecord<Table extends StateTable>(
  table: Table,
  value: StateTables[Table],
  format: RecordFormat = 'plain',
): Uint8Array {
  const stored = toStoredRecord(table, value);
  const content = table === 'job' ? withoutPlan(stored as Job) : stored;
  if (format === 'plain') return encode(RECORD_VERSION, content);
  const bytes = encode(CHECKED_RECORD_VERSION, content, CHECKSUM_BYTES);
  const checked = bytes.subarray(0, -CHECKSUM_BYTES);
  new DataView(bytes.buffer).setUint32(checked.length, crc32c(checked));
  return bytes;
}

/** @throws Rejection `wrongVersion`; Fault `corrupt` */
export function decodeRecord<Table extends StateTable>(table: Table, bytes: Uint8Array): StateTables[Table] {
  const value = fromStoredRecord(table, decodeStored(table, bytes)) as StateTables[Table];
  return table === 'job' ? (withPlan(value as Job) as StateTables[Table]) : value;
}

/**
 * Returns the fields of a record under their stored names, without the derived ones. The result is the same for equal
 * records, whichever version wrote them.
 * @throws Rejection `wrongVersion`; Fault `corrupt`
 */
export function decodeContent<Table extends StateTable>(table: Table, bytes: Uint8Array): unknown {
  const stored = decodeStored(table, bytes);
  return table === 'job' && isObject(stored) ? withoutPlan(stored as unknown as Job) : stored;
}

function decodeStored(table: StateTable, bytes: Uint8Array): unknown {
  const [version = RECORD_VERSION] = bytes;
  const what = `a record of the table ${table}`;
  if (version === CHECKED_RECORD_VERSION) return decode(version, what, withoutChecksum(what, bytes));
  return decode(READABLE_RECORD_VERSIONS.includes(version) ? version : CHECKED_RECORD_VERSION, what, bytes);
}

function withoutChecksum(what: string, bytes: Uint8Array): Uint8Array {
  const checked = bytes.subarray(0, -CHECKSUM_BYTES);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (checked.length > 0 && view.getUint32(checked.length) === crc32c(checked)) return checked;
  throw new Fault('corrupt', `${what} has a wrong checksum`);
}

function withPlan(job: Job): Job {
  try {
    return compactJob(job);
  } catch (error) {
    throw new Fault('corrupt', 'the record of a job has an invalid spec', { cause: error });
  }
}

function withoutPlan({ plan: _, ...stored }: Job): object {
  return stored;
}

/**
 * Decodes a proposal, or returns null if it is malformed.
 * @throws Rejection `wrongVersion` if a newer program could read it
 */
function tryDecodeProposal(bytes: Uint8Array): Proposal | null {
  try {
    return decodeProposal(bytes);
  } catch (error) {
    if (error instanceof Rejection && (bytes[0] ?? 0) > PROPOSAL_VERSION) throw error;
    return null;
  }
}

function encode(version: number, value: unknown, spareBytes = 0): Uint8Array {
  const packed = packr.pack(value);
  const bytes = new Uint8Array(1 + packed.length + spareBytes);
  bytes[0] = version;
  bytes.set(packed, 1);
  return bytes;
}

function decode(version: number, what: string, bytes: Uint8Array): unknown {
  expectVersion(version, what, bytes);
  try {
    return packr.unpack(bytes.subarray(1));
  } catch (error) {
    throw new Fault('corrupt', `${what} cannot be read`, { cause: error });
  }
}

function expectVersion(version: number, what: string, bytes: Uint8Array): void {
  if (bytes.length === 0) throw new Fault('corrupt', `${what} is empty`);
  if (bytes[0] !== version) {
    throw new Rejection('wrongVersion', `${what} has version ${bytes[0]}; this program supports version ${version}`);
  }
}
