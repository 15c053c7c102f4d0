import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import {
  harmlessAddress,
  harmlessOutput,
  harmlessPattern,
  harmlessValue,
  harmlessWord,
  harmlessWords,
  HIDDEN,
  isHarmlessEntry,
} from './harmless-text.ts';

/**
 * This file lists the fields of Bazel's events that are known to hold no credentials, by their numbers in
 * build_event_stream.proto and command_line.proto of Bazel 9. Numbers, flags and enums are always kept. A text or a
 * message that is not listed here is left out, and so is every one that later versions add.
 */

/** Returns what is kept of the content of a field, or null to leave the field out. */
type Copy = (content: Uint8Array) => Uint8Array | null;

/** How to copy each field of a message, by the number of the field. */
type Fields = Readonly<Record<number, Copy>>;

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

const whole: Copy = (content) => content;

const kept = (...fields: readonly number[]): Fields => Object.fromEntries(fields.map((field) => [field, whole]));
const numbers = message({});
const hidden = text(() => HIDDEN);
const address = text(harmlessAddress);

/** Keeps the label or path of a target, its aspect and its configuration. */
const targetId = message(kept(1, 2, 3, 5));
const patternId = message({ 1: text(harmlessPattern) });

const eventId = message({
  1: numbers, // unknown
  2: numbers, // progress
  3: numbers, // started
  4: patternId,
  5: targetId, // target_completed
  6: targetId, // action_completed
  7: targetId, // test_summary
  8: targetId, // test_result
  9: numbers, // build_finished
  10: patternId, // pattern_skipped
  11: numbers, // unstructured_command_line
  12: numbers, // options_parsed
  13: message(kept(1)), // named_set
  14: numbers, // workspace_status
  15: message(kept(1)), // configuration
  16: targetId, // target_configured
  17: message({ 1: address }), // fetch
  18: message(kept(1)), // structured_command_line
  19: targetId, // unconfigured_label
  20: numbers, // build_tool_logs
  21: targetId, // configured_label
  22: numbers, // build_metrics
  23: numbers, // workspace
  24: numbers, // build_metadata
  25: numbers, // convenience_symlinks_identified
  26: targetId, // target_summary
  28: numbers, // exec_request
  29: targetId, // test_progress
});

/** The fields of a file that are kept: its name, address, path, digest and link target, but not its contents. */
const FILE: Fields = { ...kept(1, 4, 5, 7), 2: address };
const file = message(FILE);

const STATISTICS = new Set(['elapsed time', 'critical path', 'process stats']);
const fileWithContents = message({ ...FILE, 3: whole });
const toolLog: Copy = (log) => (STATISTICS.has(textIn(log, 1)) ? fileWithContents(log) : file(log));

/**
 * Copies a failure without its message, which quotes commands and options. Each other field is a category with a code.
 */
const failure = message({ 1: hidden }, numbers);

/**
 * Returns a function that keeps the harmless part of a message `BuildEvent`. It returns null for a malformed one.
 * @param allowed the names of variables and entries whose values the operator declared harmless
 */
export function harmlessEvent(allowed: readonly string[]): Copy {
  const word = text((one) => harmlessWord(one, allowed));
  const nameAndValue = message(kept(1, 2));
  const entry: Copy = (pair) => (isHarmlessEntry(textIn(pair, 1), allowed) ? nameAndValue(pair) : null);
  const section = message({ 1: whole, 2: message({ 1: word }), 3: message({ 1: (one) => option(one, allowed) }) });
  const copy = message({
    1: eventId,
    2: eventId, // children
    3: message({ 1: text(harmlessOutput), 2: text(harmlessOutput) }), // progress
    4: message({ 2: hidden }), // aborted
    5: message({ ...kept(1, 3, 5, 6, 7, 9, 10, 11), 4: text((line) => harmlessWords(line, allowed)) }), // started
    6: message(kept(1)), // expanded
    7: message({ ...kept(5, 7, 8, 12, 13), 3: file, 4: file, 6: file, 11: failure }), // action
    8: message({ ...kept(3, 5, 10), 2: message({ ...kept(1, 3), 5: file }), 4: file, 8: file, 9: failure }), // completed
    9: message({ ...kept(12, 13, 14), 3: file, 4: file }), // test_summary
    10: message({ ...kept(10, 11), 2: file, 8: message(kept(2, 3, 4, 5)) }), // test_result
    12: message({ 1: word }), // unstructured_command_line
    13: message({ 1: word, 2: word, 3: word, 4: word, 6: whole }), // options_parsed
    14: message({ ...kept(3, 4, 5), 6: failure }), // finished
    15: message({ 1: file, 2: whole }), // named_set_of_files
    16: message({ 1: entry }), // workspace_status
    17: message({ ...kept(1, 2, 3), 4: entry }), // configuration
    18: message(kept(1, 3)), // configured
    21: numbers, // fetch
    22: message({ 1: whole, 2: section }), // structured_command_line
    23: message({ 1: toolLog }), // build_tool_logs
    24: message(kept(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13)), // build_metrics
    25: message(kept(1)), // workspace_info
    26: message({ 1: entry }), // build_metadata
    27: message(kept(1)), // convenience_symlinks_identified
    28: numbers, // target_summary
    29: message({ 1: whole, 3: entry }), // exec_request
    30: message({ 1: address }), // test_progress
  });
  return (event) => {
    try {
      return copy(event);
    } catch {
      // Copying throws only for a malformed message, which the null result reports.
      return null;
    }
  };
}

/**
 * Copies a message `Option`, or returns null to leave it out. It has the option as it was written (field 1), its name
 * and value (fields 2 and 3), and its tags.
 */
function option(content: Uint8Array, allowed: readonly string[]): Uint8Array | null {
  const name = textIn(content, 2);
  const given = textIn(content, 3);
  const value = harmlessValue(name, given, allowed);
  if (value === null) return null;
  const combined = (written: string) =>
    value === given && harmlessWord(written, allowed) === written ? written : `--${name}=${value}`;
  return message({ ...kept(2, 4, 5), 1: text(combined), 3: text(() => value) })(content);
}

/**
 * Returns a function that copies a protobuf message with its numbers, and with only those texts, bytes and messages
 * that are listed. The order of the fields is unchanged. The function throws if the message is malformed.
 * @param others copies the fields that are not listed
 */
function message(fields: Fields, others: Copy = () => null): (content: Uint8Array) => Uint8Array {
  return (content) => {
    const reader = new BinaryReader(content);
    const writer = new BinaryWriter();
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const [field, type] = reader.tag();
      if (type === WireType.LengthDelimited) {
        const kept = (fields[field] ?? others)(reader.bytes());
        if (kept !== null) writer.tag(field, type).bytes(kept);
      } else {
        if (type === WireType.StartGroup) throw new RangeError('a message of proto3 has no groups');
        reader.skip(type, field);
        writer.raw(content.subarray(start, reader.pos));
      }
    }
    return writer.finish();
  };
}

function text(change: (text: string) => string | null): Copy {
  return (content) => {
    const changed = change(decoder.decode(content));
    return changed === null ? null : encoder.encode(changed);
  };
}

/** Returns the value of a text field of a message, or an empty string if it is not set. */
function textIn(content: Uint8Array, field: number): string {
  let found = '';
  const note: Copy = (value) => {
    found = decoder.decode(value);
    return null;
  };
  message({ [field]: note })(content);
  return found;
}
