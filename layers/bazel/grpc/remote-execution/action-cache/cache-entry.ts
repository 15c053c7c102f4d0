// An entry of the action cache is an `ActionResult`, followed by fields that clients never see.
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import {
  type ActionResult,
  ActionResultSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';

/**
 * The number of a field that is added to results without outputs. Version 0.1.0 also cached actions whose outputs could
 * not be stored, as successes without outputs. A result with neither outputs nor this field is therefore a cache miss.
 */
const PRODUCED_NOTHING = 15_000;
/** The number of a field with the index of the log entry that has ended the execution. Uploaded results lack it. */
const EXECUTED_AT = 15_001;
const NOTHING = new Uint8Array(0);

export function encodeEntry(result: ActionResult, executedAt?: number): Uint8Array {
  // Inlined file contents are not cached, because only one client requested them and the blobs have them too.
  const outputFiles = result.outputFiles.map((file) => ({ ...file, contents: NOTHING }));
  const unknownFields = (result.$unknown ?? []).filter(({ no }) => no !== EXECUTED_AT);
  const writer = new BinaryWriter().raw(
    toBinary(ActionResultSchema, { ...result, outputFiles, $unknown: unknownFields }),
  );
  if (!hasOutputs(result)) writer.tag(PRODUCED_NOTHING, WireType.Varint).bool(true);
  if (executedAt !== undefined) writer.tag(EXECUTED_AT, WireType.Varint).uint64(executedAt);
  return writer.finish();
}

/** Returns an entry that counts as a cache miss. Version 0.1.0 serves it, so it must be no success. */
export function encodeMiss(executedAt: number): Uint8Array {
  const failure = toBinary(ActionResultSchema, create(ActionResultSchema, { exitCode: 1, executionMetadata: {} }));
  return new BinaryWriter().raw(failure).tag(EXECUTED_AT, WireType.Varint).uint64(executedAt).finish();
}

/** Returns the result of an entry, or null if it counts as a cache miss. */
export function decodeEntry(bytes: Uint8Array): ActionResult | null {
  const { $unknown: added = [], ...result } = fromBinary(ActionResultSchema, bytes);
  return hasOutputs(result) || added.some(({ no }) => no === PRODUCED_NOTHING) ? result : null;
}

/** Returns the index of the execution that has written an entry, or null if a client or an earlier version has. */
export function executionOf(bytes: Uint8Array): number | null {
  const field = fromBinary(ActionResultSchema, bytes).$unknown?.findLast(({ no }) => no === EXECUTED_AT);
  return field === undefined ? null : Number(new BinaryReader(field.data).uint64());
}

function hasOutputs({ outputFiles, outputDirectories, ...links }: ActionResult): boolean {
  const { outputSymlinks, outputFileSymlinks, outputDirectorySymlinks } = links;
  return [outputFiles, outputDirectories, outputSymlinks, outputFileSymlinks, outputDirectorySymlinks].some(
    (outputs) => outputs.length > 0,
  );
}
