import type { GroupId, JobId, NodeId, TokenId } from '../../base/ids.ts';
import type { ContentName } from '../../content/content-name.ts';
import type { Group } from '../../jobs/group.ts';
import type { Job, JobState } from '../../jobs/job.ts';
import type { PoolMachine } from '../../pools/machine.ts';
import type { Pool } from '../../pools/pool.ts';
import type { Schedule } from '../../schedules/schedule.ts';
import type { LayerEvents, ValuesOf } from './layer-types.ts';
import type { NodeRecord, ProjectRecord, QueueRecord, RunnerRecord, TokenRecord } from './records.ts';

/**
 * A change of the state that other parts react to. Events come in the order in which they happened. A null record was
 * removed.
 */
export type ChangeEvent =
  | {
      readonly kind: 'job';
      readonly job: Job;
      /** The job's previous state, or null for a new job. */
      readonly before: JobState | null;
      /** Present if the job had a claim before this change, and has none now. */
      readonly claim?: 'over';
      /** How long the job was queued. It is present only if this change gave the job room at a runner. */
      readonly waitedMs?: number;
    }
  /** A final job whose retention time has passed. Its project is not known at level 1. */
  | { readonly kind: 'purged'; readonly id: JobId; readonly project?: string }
  /** A group has changed. This is reported once per entry, with the record as it is at the end of the entry. */
  | { readonly kind: 'group'; readonly id: GroupId; readonly group: Group | null }
  /** A table has changed whose records only the leader's own work follows. Clients get no event for that. */
  | { readonly kind: 'internal'; readonly table: string }
  | { readonly kind: 'queue'; readonly name: string; readonly queue: QueueRecord | null }
  | { readonly kind: 'project'; readonly name: string; readonly project: ProjectRecord | null }
  /** A schedule has changed. This is reported once per entry, with the record as it is at the end of the entry. */
  | { readonly kind: 'schedule'; readonly name: string; readonly schedule: Schedule | null }
  | { readonly kind: 'contentName'; readonly key: string; readonly name: ContentName | null }
  /** A pool has changed. This is reported once per entry, with the record as it is at the end of the entry. */
  | { readonly kind: 'pool'; readonly name: string; readonly pool: Pool | null }
  /** A machine has changed. This is not reported for the end of an attempt. */
  | { readonly kind: 'machine'; readonly name: string; readonly pool: string; readonly machine: PoolMachine | null }
  | { readonly kind: 'runner'; readonly id: NodeId; readonly runner: RunnerRecord | null }
  | { readonly kind: 'node'; readonly id: NodeId; readonly node: NodeRecord | null }
  | { readonly kind: 'token'; readonly id: TokenId; readonly token: TokenRecord | null }
  | ValuesOf<LayerEvents>;
