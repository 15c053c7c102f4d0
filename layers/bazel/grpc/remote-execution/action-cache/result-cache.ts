import { hash } from 'node:crypto';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { READ_SECTIONS } from '../../../../../src/access/cache-section.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { type Digest, formatDigest } from '../../../../../src/content/cas/digest.ts';
import { DEFAULT_NAME } from '../../../../../src/jobs/plan.ts';
import type { ProjectResults, ResultLookUp, ResultName } from '../../../../../node/blobs/index.ts';
import { isBucketFault } from '../../../../../node/platform/object-storage/await-bucket.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';
import { type CachePartition, entryName } from './cache-sections.ts';
import {
  type ActionResult,
  ActionResultSchema,
  type Digest as DigestMessage,
  TreeSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { readDigest } from '../../translation/digests.ts';
import { type CasStore, parseMessage } from '../cas/cas-store.ts';
import { findMissingInputs } from '../cas/missing-inputs.ts';

export interface ResultCacheDependencies {
  /** Returns the store as one project uses it. That project is charged for the copies that its cache hits cause. */
  readonly storeOf: (project: string) => CasStore;
  readonly results: Pick<ProjectResults, 'get' | 'put' | 'lastDiscard'>;
}

/**
 * How a client has come to the result of an execution.
 * - `replacing`: it has started the execution without a look at the cache, and has waited for it.
 * - `waiting`: it has asked for the action after a cache miss, and has waited for it.
 * - `reconnected`: it follows an execution of either kind, which runs or has just ended.
 * - `late`: it reads an execution that has ended long ago.
 */
export type ClientArrival = 'replacing' | 'waiting' | 'reconnected' | 'late';

export interface EndedExecution {
  /** The index of the log entry that has made the job final. */
  readonly index: number;
  readonly arrival: ClientArrival;
}

/**
 * The number of a field that is added to cached results without outputs. Version 0.1.0 also cached actions whose
 * outputs could not be stored, as successes without outputs. A result with neither outputs nor this field is therefore
 * a cache miss.
 */
const PRODUCED_NOTHING = 15_000;
/** An entry that counts as a cache miss: see `PRODUCED_NOTHING`. Version 0.1.0 serves it, so it must be no success. */
const NO_RESULT = toBinary(ActionResultSchema, create(ActionResultSchema, { exitCode: 1, executionMetadata: {} }));

/**
 * Caches the results of actions by instance, section and digest. A result is returned only while all blobs that it
 * refers to exist.
 */
export class ResultCache {
  readonly #dependencies: ResultCacheDependencies;

  constructor(dependencies: ResultCacheDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Returns the cached result of an action, or null if there is none or one of its blobs is missing. The blobs of a
   * returned result are kept for a while.
   */
  async get(place: CachePartition, action: Digest, lookUp: ResultLookUp = 'first'): Promise<ActionResult | null> {
    for (const section of READ_SECTIONS[place.section]) {
      const result = await this.#getIn({ ...place, section }, action, lookUp);
      if (result !== null) return result;
    }
    return null;
  }

  async put(place: CachePartition, action: Digest, result: ActionResult): Promise<void> {
    const bytes = encodeResult(result);
    const { resultBytes } = GRPC_LIMITS;
    if (bytes.length > resultBytes) {
      const limit = { name: 'resultBytes', value: resultBytes };
      throw new Rejection('tooLarge', `the result of an action may have at most ${resultBytes} bytes`, { limit });
    }
    await this.#dependencies.results.put(resultName(place, action), bytes);
  }

  /**
   * Caches the result of an execution. Clients can read a final job for days, and a node that was away learns late of
   * its end. Neither must bring back a result that was discarded or replaced since. No clock decides that.
   */
  async putExecuted(
    place: CachePartition,
    action: Digest,
    result: ActionResult,
    { index, arrival }: EndedExecution,
  ): Promise<void> {
    const { results } = this.#dependencies;
    const name = resultName(place, action);
    if (index <= (await results.lastDiscard(name.project))) return;
    const cached = arrival === 'replacing' ? null : await results.get(name, 'any');
    if (cached === null) return await this.put(place, action, result);
    if (arrival === 'waiting') {
      if ((await this.#getIn(place, action, 'first')) === null) await this.put(place, action, result);
    } else if (arrival === 'reconnected' && Buffer.compare(cached, encodeResult(result)) !== 0) {
      // Either result may be the replacement of the other, so neither is served.
      await results.put(name, NO_RESULT);
    }
  }

  /**
   * Returns the key under which requests share the execution of an action. A request after a discard must not get the
   * result of a job from before it.
   * @throws as `ProjectResults.lastDiscard`
   */
  async shareKey(place: CachePartition, action: Digest): Promise<string> {
    const { project, key } = resultName(place, action);
    const index = await this.#dependencies.results.lastDiscard(project);
    return index === 0 ? key : hash('sha256', `${key} ${index}`);
  }

  async #getIn(place: CachePartition, action: Digest, lookUp: ResultLookUp): Promise<ActionResult | null> {
    const bytes = await this.#dependencies.results.get(resultName(place, action), lookUp);
    if (bytes === null) return null;
    const { $unknown: added, ...result } = fromBinary(ActionResultSchema, bytes);
    if (!hasOutputs(result) && added?.some(({ no }) => no === PRODUCED_NOTHING) !== true) return null;
    // A result counts as missing if its references are invalid, or cannot be checked until the bucket works.
    const hasAllBlobs = await this.#hasAllBlobs(result, action, place.instance || DEFAULT_NAME).catch(
      (error: unknown) => {
        if (error instanceof Rejection || isBucketFault(error)) return false;
        throw error;
      },
    );
    return hasAllBlobs ? result : null;
  }

  async #hasAllBlobs(result: ActionResult, action: Digest, project: string): Promise<boolean> {
    const store = this.#dependencies.storeOf(project);
    const digests = (messages: readonly (DigestMessage | undefined)[]): readonly Digest[] =>
      messages.flatMap((message) => (message === undefined ? [] : [readDigest(message, action.function, 'digest')]));
    const { outputFiles, outputDirectories, stdoutDigest, stderrDigest } = result;
    const trees = outputDirectories.map(({ treeDigest }) => treeDigest);
    const named = [...outputFiles.map(({ digest }) => digest), stdoutDigest, stderrDigest, ...trees];
    if ((await store.missing(digests(named))).length > 0) return false;
    for (const { treeDigest, rootDirectoryDigest } of outputDirectories) {
      const [tree] = digests([treeDigest]);
      const [directory] = digests([rootDirectoryDigest]);
      if (tree !== undefined) {
        const { root, children } = parseMessage(TreeSchema, await store.readWhole(tree));
        const folders = [...(root === undefined ? [] : [root]), ...children];
        const below = folders.flatMap(({ files }) => files.map(({ digest }) => digest));
        // If the result names a root directory, clients may also read each directory as a blob of its own.
        if (directory !== undefined) {
          below.push(
            rootDirectoryDigest,
            ...folders.flatMap((folder) => folder.directories.map((child) => child.digest)),
          );
        }
        if ((await store.missing(digests(below))).length > 0) return false;
      } else if (directory !== undefined && (await findMissingInputs(store, directory)).length > 0) return false;
    }
    return true;
  }
}

const NOTHING = new Uint8Array(0);
const PRODUCED_NOTHING_BYTES = new BinaryWriter().tag(PRODUCED_NOTHING, WireType.Varint).bool(true).finish();

function encodeResult(result: ActionResult): Uint8Array {
  // Inlined file contents are not cached, because only one client requested them and the blobs have them too.
  const outputFiles = result.outputFiles.map((file) => ({ ...file, contents: NOTHING }));
  const message = toBinary(ActionResultSchema, { ...result, outputFiles });
  return hasOutputs(result) ? message : Buffer.concat([message, PRODUCED_NOTHING_BYTES]);
}

function hasOutputs({ outputFiles, outputDirectories, ...links }: ActionResult): boolean {
  const { outputSymlinks, outputFileSymlinks, outputDirectorySymlinks } = links;
  return [outputFiles, outputDirectories, outputSymlinks, outputFileSymlinks, outputDirectorySymlinks].some(
    (outputs) => outputs.length > 0,
  );
}

/** Returns a key that stands for an action in a part of the cache. */
export function resultKey(place: CachePartition, action: Digest): string {
  return resultName(place, action).key;
}

function resultName(place: CachePartition, action: Digest): ResultName {
  return entryName(place, formatDigest(action));
}
