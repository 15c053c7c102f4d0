import type { Logger } from 'pino';
import type { GroupId, JobId } from '../../../src/base/ids.ts';
import type { Job } from '../../../src/jobs/job.ts';
import type { ChangeEvent, ClusterState } from '../../../src/state/index.ts';
import type { ContentNeed } from '../../blobs/index.ts';

/** Tracks the content that a layer must protect from eviction, for jobs that it has not submitted yet. */
export interface LayerNeeds {
  /** Whether the count is complete. Until then, no blob is evicted after a start or a snapshot. */
  readonly isLoaded: boolean;
  /** Forgets what was counted, without reporting it as no longer needed. */
  clear(): void;
  /** Counts all work of the present state. */
  count(): void;
  changed(change: ChangeEvent): void;
  /** Whether a job belongs to unfinished work, which may still use the images that the job has pushed. */
  hasJob(id: JobId): boolean;
}

/** What the core provides to a layer that follows its needs. */
export interface NeedsContext {
  readonly replica: { readonly state: ClusterState };
  /** Returns the jobs of a group, the final ones included. */
  readonly jobsOfGroup: (id: GroupId) => Promise<readonly Job[]>;
  /** Counts the needs in `now` instead of those in `before`. */
  readonly replace: (before: readonly ContentNeed[], now: readonly ContentNeed[]) => void;
  /** The layer must call this when it has counted needs outside `count` and `changed`. */
  readonly onLoaded: () => void;
  readonly logger: Logger;
}

/** The module with which a layer tracks the content that it needs. */
export interface NeedsOfLayer {
  followNeeds(context: NeedsContext): LayerNeeds;
}

export interface LayerWithNeeds {
  /** Loads the code that reports which content the layer's unfinished work protects from eviction. */
  readonly needs?: () => Promise<NeedsOfLayer>;
}
