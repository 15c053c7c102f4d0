import { READ_SECTIONS } from '../../../../../src/access/cache-section.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { type Digest, formatDigest } from '../../../../../src/content/cas/digest.ts';
import { DEFAULT_NAME } from '../../../../../src/jobs/plan.ts';
import type { ProjectResults, ResultLookUp, ResultName } from '../../../../../node/blobs/index.ts';
import { isBucketFault } from '../../../../../node/platform/object-storage/await-bucket.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';
import { decodeEntry, encodeEntry, encodeMiss, executionOf } from './cache-entry.ts';
import { type CachePartition, entryName } from './cache-sections.ts';
import {
  type ActionResult,
  type Digest as DigestMessage,
  TreeSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { readDigest } from '../../translation/digests.ts';
import { type CasStore, parseMessage } from '../cas/cas-store.ts';
import { findMissingInputs } from '../cas/missing-inputs.ts';

export interface ResultCacheDependencies {
  /** Returns the store as one project uses it. That project is charged for the copies that its cache hits cause. */
  readonly storeOf: (project: string) => CasStore;
  readonly results: Pick<ProjectResults, 'get' | 'put' | 'lastDiscard' | 'keyOf'>;
}

/**
 * How a client has come to the result of an execution.
 * - `replacing`: it has started the execution without a look at the cache, and has waited for it.
 * - `waiting`: it has asked for the action after a cache miss, and has waited for it.
 * - `reconnected`: it follows or polls an execution of either kind, which runs or has just ended.
 * - `late`: it reads an execution that has ended long ago.
 */
export type ClientArrival = 'replacing' | 'waiting' | 'reconnected' | 'late';

export interface EndedExecution {
  /** The index of the log entry that has made the job final. */
  readonly index: number;
  /** The index of the last log entry that this node knew when it read the job. */
  readonly readAt: number;
  readonly arrival: ClientArrival;
}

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

  /** @param executedAt the index of the execution that has produced the result, if it was not uploaded */
  async put(place: CachePartition, action: Digest, result: ActionResult, executedAt?: number): Promise<void> {
    const bytes = encodeEntry(result, executedAt);
    const { resultBytes } = GRPC_LIMITS;
    if (bytes.length > resultBytes) {
      const limit = { name: 'resultBytes', value: resultBytes };
      throw new Rejection('tooLarge', `the result of an action may have at most ${resultBytes} bytes`, { limit });
    }
    await this.#dependencies.results.put(resultName(place, action), bytes);
  }

  /**
   * Caches the result of an execution. Clients can read a final job for days, and a node that was away learns late of
   * its end. Neither must bring back a result that was discarded or replaced since. The order of the log decides that.
   */
  async putExecuted(
    place: CachePartition,
    action: Digest,
    result: ActionResult,
    { index, readAt, arrival }: EndedExecution,
  ): Promise<void> {
    const { results } = this.#dependencies;
    const name = resultName(place, action);
    if (index <= (await results.lastDiscard(name.project))) return;
    const store = (): Promise<void> => this.put(place, action, result, index);
    const found = await results.get(name, 'any');
    if (found === null) return await store();
    if (executionOf(found) === index) return;
    // This is null if the members disagree.
    const cached = await results.get(name);
    const cachedAt = cached && executionOf(cached);
    if (cachedAt !== null && cachedAt >= index) return;
    const isFollower = arrival === 'reconnected' || arrival === 'late';
    if (cached === null || (cachedAt === null && isFollower)) {
      // The cached result and this one have no known order, so both count as a miss until the action runs again.
      if (arrival !== 'late') await results.put(name, encodeMiss(Math.max(index, readAt)));
    } else if (arrival !== 'waiting' || (await this.#getIn(place, action, 'first')) === null) await store();
  }

  /**
   * Returns the key under which requests share the execution of an action. A request after a discard must not get the
   * result of a job from before it.
   * @throws as `ProjectResults.keyOf`
   */
  async shareKey(place: CachePartition, action: Digest): Promise<string> {
    return await this.#dependencies.results.keyOf(resultName(place, action));
  }

  async #getIn(place: CachePartition, action: Digest, lookUp: ResultLookUp): Promise<ActionResult | null> {
    const bytes = await this.#dependencies.results.get(resultName(place, action), lookUp);
    if (bytes === null) return null;
    const result = decodeEntry(bytes);
    if (result === null) return null;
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

/** Returns a key that stands for an action in a part of the cache. */
export function resultKey(place: CachePartition, action: Digest): string {
  return resultName(place, action).key;
}

function resultName(place: CachePartition, action: Digest): ResultName {
  return entryName(place, formatDigest(action));
}
