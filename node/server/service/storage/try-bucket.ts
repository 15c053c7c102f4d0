// Tries every operation that a cluster needs of its bucket, before the cluster is given the bucket.
import { randomBytes, randomUUID } from 'node:crypto';
import { errorMessage, Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { readOwner } from '../../../blobs/bucket/prefix-owner.ts';
import type { ObjectRange, StorageTarget } from '../../../platform/object-storage/target.ts';
import { readAtMost } from '../../../platform/streams/byte-reader.ts';

const OBJECT_BYTES = 64;
const WHOLE: ObjectRange = { offset: 0, length: OBJECT_BYTES };
const MIDDLE: ObjectRange = { offset: 16, length: 32 };
/** How long the bucket may take for an operation whose failure is only a warning. */
const OPTIONAL_STEP_MS = 5000;
/** What an earlier trial has left is removed at this age. A younger object may belong to a trial that still runs. */
const LEFTOVER_AGE_MS = 60 * 60_000;
/** The name of a trial's object begins with the time of that trial. */
const NAME = /^(\d+)-[\da-f-]{36}$/;

interface Trial {
  /** The folder of all trials. It is beside those of the content, so nothing else looks into it. */
  readonly folder: string;
  readonly key: string;
  readonly content: Buffer;
  /** Matches the names that old trials have left in the folder. */
  readonly leftovers: Pick<RegExp, 'test'>;
}

/** An operation without which the bucket still keeps content. */
interface OptionalStep {
  readonly run: (target: StorageTarget, trial: Trial) => Promise<void>;
  /** What the member cannot do if the step fails, and what follows from that. */
  readonly lack: string;
}

const INDEPENDENT_STEPS: readonly OptionalStep[] = [
  {
    run: tryList,
    lack: 'list objects (s3:ListBucket), so the cluster will neither free space nor notice lost objects',
  },
  {
    run: async (target, { key, content }) => await target.tryParts?.(key, content),
    lack: 'upload in parts, so files of 8 MiB and more will stay on the disks',
  },
  {
    run: async (target, { key }) => await target.tryAbort?.(key),
    lack: 'abort uploads (s3:AbortMultipartUpload), so the parts of failed uploads will stay',
  },
  {
    run: (target, { folder, leftovers }) => target.removeUnfinished(folder, leftovers),
    lack: 'find unfinished uploads (s3:ListBucketMultipartUploads), so their parts will stay after a crash',
  },
];
const DELETE_STEP: OptionalStep = {
  run: (target, { key }) => target.delete(key),
  lack: 'delete objects (s3:DeleteObject), so the bucket will only grow, and keeps the object of this test',
};

/**
 * Writes one small object below the cluster's own folder, uses it in every way, and deletes it. A prefix that belongs
 * to another cluster is only read. Returns a warning for each operation that the cluster can work without.
 * @param origin the id of the cluster that was first given the bucket, or that will be
 * @param now milliseconds since the epoch
 * @throws Rejection `conflict` if another cluster owns the prefix; Fault `corrupt` or the errors of the target if the
 * object cannot be written or read back
 */
export async function tryBucket(target: StorageTarget, origin: string, now = Date.now()): Promise<readonly string[]> {
  const folder = `${origin}/trial/`;
  const leftovers = { test: (name: string) => Number(NAME.exec(name)?.[1]) < now - LEFTOVER_AGE_MS };
  const trial = { folder, key: `${folder}${now}-${randomUUID()}`, content: randomBytes(OBJECT_BYTES), leftovers };
  const limited = target.until(AbortSignal.timeout(LIMITS.bucketClaimMs));
  const owner = await readOwner(limited);
  if (owner !== null && owner.origin !== origin)
    throw new Rejection('conflict', `${target.name} belongs to the cluster ${owner.clusterId}: choose another prefix`);
  try {
    await limited.put(trial.key, trial.content);
    await expectBytes(limited, trial, undefined);
    await expectBytes(limited, trial, MIDDLE);
  } catch (error) {
    // A write whose answer was lost may have stored the object too.
    await warningsOf(DELETE_STEP, target, trial);
    throw error;
  }
  const warnings = await Promise.all(INDEPENDENT_STEPS.map((step) => warningsOf(step, target, trial)));
  return [...warnings.flat(), ...(await warningsOf(DELETE_STEP, target, trial))];
}

async function warningsOf({ run, lack }: OptionalStep, target: StorageTarget, trial: Trial): Promise<string[]> {
  const signal = AbortSignal.timeout(OPTIONAL_STEP_MS);
  try {
    await run(target.until(signal), trial);
    return [];
  } catch (error) {
    if (!(signal.aborted || error instanceof Rejection || error instanceof Fault)) throw error;
    return [`the member cannot ${lack}: ${signal.aborted ? 'the bucket did not answer in time' : errorMessage(error)}`];
  }
}

async function expectBytes(target: StorageTarget, trial: Trial, range: ObjectRange | undefined): Promise<void> {
  const what = range === undefined ? 'an object' : 'a range of an object';
  const wrong = (): Fault => new Fault('corrupt', `${target.name} does not return ${what} that was just written`);
  const stream = await target.get(trial.key, range);
  if (stream === null) throw wrong();
  const { offset, length } = range ?? WHOLE;
  const bytes = await readAtMost(stream, OBJECT_BYTES, wrong);
  if (!bytes.equals(trial.content.subarray(offset, offset + length))) throw wrong();
}

async function tryList(target: StorageTarget, { folder, key, leftovers }: Trial): Promise<void> {
  const keys = await Array.fromAsync(target.list(folder), (object) => object.key);
  if (!keys.includes(key)) throw new Fault('corrupt', `${target.name} does not list an object that was just written`);
  const old = keys.filter((found) => leftovers.test(found.slice(folder.length)));
  // Failures are ignored here, because the last step reports a key that cannot delete.
  await Promise.allSettled(old.map((found) => target.delete(found)));
}
