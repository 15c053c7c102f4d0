import { hash32 } from '../../../src/base/hash.ts';
import type { Timestamp } from '../../../src/base/time.ts';

/** A build or another run of a build tool, as reported by the events of the tool. */
export interface Invocation extends InvocationFacts {
  /** The id that the tool chose. */
  readonly id: string;
  readonly project: string;
  /** The principal that reported the invocation first. No other principal may add events. */
  readonly owner: string;
  readonly events: StoredBuildEvents;
  /**
   * Set if only the harmless part of the events was stored. Before level 3, a member may have stored credentials with
   * them.
   */
  readonly filtered?: true;
  readonly createdAt: Timestamp;
  readonly changedAt: Timestamp;
}

/** The facts that events have reported so far. */
export interface InvocationFacts {
  readonly command?: string;
  readonly user?: string;
  readonly tool?: string;
  readonly startedAt?: Timestamp;
  readonly finishedAt?: Timestamp;
  readonly exitCode?: number;
  readonly actions?: number;
  readonly cacheHits?: number;
}

/**
 * The stored events of a build. They are durable up to number `last`, counted from 1, and `packs` has them in order.
 */
export interface StoredBuildEvents {
  readonly last: number;
  readonly packs: readonly EventBlob[];
  /** The blobs were not in the restored backup. */
  readonly lost?: true;
}

export interface EventBlob {
  /** The name of the blob, such as `sha256:…`. */
  readonly blob: string;
  readonly bytes: number;
}

/**
 * The maximum number of event blobs of one invocation. They are merged as they arrive, so a long build has hardly more
 * than a short one.
 */
export const EVENT_BLOBS_MAX = 512;

export const NO_EVENTS: StoredBuildEvents = { last: 0, packs: [] };

export const INVOCATION_STATES = ['running', 'succeeded', 'failed', 'ended'] as const;

/** Returns the state of a build. `ended` means that the build has finished without reporting an exit code. */
export function invocationState({ finishedAt, exitCode }: Invocation): (typeof INVOCATION_STATES)[number] {
  if (exitCode !== undefined) return exitCode === 0 ? 'succeeded' : 'failed';
  return finishedAt === undefined ? 'running' : 'ended';
}

export function invocationStart({ startedAt, createdAt }: Invocation): number {
  return startedAt ?? createdAt;
}

/** Orders builds as lists show them: by the millisecond of their start, and then by `tieBreakerOf`. */
export function compareStarts(a: Invocation, b: Invocation): number {
  const order = Math.trunc(invocationStart(a)) - Math.trunc(invocationStart(b));
  if (order !== 0 || a === b) return order;
  return Number(tieBreakerOf(a) > tieBreakerOf(b)) - Number(tieBreakerOf(a) < tieBreakerOf(b));
}

/**
 * Returns the sort key for builds with the same start. A list cursor ends with this key. The project is hashed because
 * its name could make the cursor too long.
 */
export function tieBreakerOf({ id, project }: Invocation): string {
  return `${id}:${hash32(project)}`;
}

export const BUILD_RESULT_KINDS = ['target', 'test', 'action', 'output'] as const;

/** The states of a result. `incomplete` means that the build ended before the target or test had a result. */
export const BUILD_RESULT_STATES = ['failed', 'timedOut', 'incomplete', 'flaky', 'succeeded', 'skipped'] as const;

/** What one event of a build says about a target, a test or an action, or what the tool printed. */
export interface BuildResult {
  readonly kind: (typeof BUILD_RESULT_KINDS)[number];
  readonly label?: string;
  readonly state?: (typeof BUILD_RESULT_STATES)[number];
  readonly text?: string;
  readonly durationMs?: number;
  readonly runs?: number;
  readonly cachedRuns?: number;
}
