import type { JobId } from '../../base/ids.ts';
import type { LostContent } from '../../content/cas/lost-content.ts';
import { type ContentName, IMAGE_SPACE, nameKey } from '../../content/content-name.ts';
import { isIndex } from '../../content/images/manifest-links.ts';
import { prefixesOf } from '../../content/images/repository.ts';
import { isFinal, type Job } from '../../jobs/job.ts';
import { expireJob, loseJob } from '../../jobs/lifecycle.ts';
import { changeSchedule, nameOfSchedule } from '../../schedules/schedule.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { hooksOf, type RestoreReport } from '../tables/layer-hooks.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import type { Table } from '../tables/table.ts';
import type { StateRecord, StateTable, StateTables } from '../tables/tables.ts';
import { contentOf, inputsOf } from './content-of.ts';

/** What `dropLost` has removed, ended or paused. */
export interface Dropped {
  /** The number of names in each space, such as `image` and `cache`. */
  readonly names: Readonly<Record<string, number>>;
  readonly endedJobs: number;
  /** The schedules that were paused, each as `PROJECT/NAME`. */
  readonly pausedSchedules: readonly string[];
  readonly ofLayers: readonly RestoreReport[];
}

export interface DropDependencies {
  readonly lost: LostContent;
  /** Whether this final job has `outputsLost` in its last attempt. */
  readonly lacksOutputs: (job: JobId) => Promise<boolean>;
}

const LOST_INPUTS = 'its inputs were not in the restored backup';

/**
 * Removes the records in memory that refer to lost content, and ends the work that needs it. Records of what has
 * happened stay. Only a restore may call this, because the changes do not pass through the log.
 */
export async function dropLost(changes: ChangeSet, { lost, lacksOutputs }: DropDependencies): Promise<Dropped> {
  const { state, now } = changes;
  const names = withIndexes(state.names, await recordsWithLostContent(state, state.names, lost));
  for (const key of names.keys()) changes.put(state.names, key, null);

  const schedules = [...(await recordsWithLostContent(state, state.schedules, lost)).values()];
  for (const schedule of schedules) {
    const lastError = { at: now.at, code: 'gone', message: LOST_INPUTS } as const;
    changes.putSchedule({ ...changeSchedule(schedule, { mode: 'paused' }, schedule.owner, now), lastError });
  }
  const ofLayers: RestoreReport[] = [];
  for (const layer of hooksOf(state)) {
    if (layer.dropLost !== undefined) ofLayers.push(await layer.dropLost(changes, lost));
  }

  const bySpace = Map.groupBy(names.values(), ({ space }) => space);
  return {
    names: Object.fromEntries([...bySpace].map(([space, { length }]) => [space, length])),
    endedJobs: await endJobs(changes, { lost, lacksOutputs }),
    pausedSchedules: schedules.map(nameOfSchedule).map(({ project, name }) => `${project}/${name}`),
    ofLayers,
  };
}

/** Returns the records of a table that refer to lost content. */
export async function recordsWithLostContent<Name extends StateTable, Key extends string>(
  { layers }: ClusterState,
  table: Table<Name, Key, StateTables[Name]>,
  lost: LostContent,
): Promise<Map<Key, StateTables[Name]>> {
  const found = new Map<Key, StateTables[Name]>();
  for (const [key, value] of table) {
    const record: StateRecord<Name> = { table: table.name, key, value };
    if (await lost.hasAny(contentOf(layers, record))) found.set(key, value);
  }
  return found;
}

/**
 * Adds the image indexes that list a lost manifest. An index names only its manifests, but cannot be pulled once a
 * layer of one of them is lost.
 */
function withIndexes(all: ReadonlyMap<string, ContentName>, lost: Map<string, ContentName>): Map<string, ContentName> {
  const indexes = [...all].filter(([, name]) => name.space === IMAGE_SPACE && isIndex(name));
  for (let before = 0; before !== lost.size;) {
    before = lost.size;
    for (const [key, index] of indexes) {
      const { manifests } = prefixesOf({ path: index.name.slice(0, index.name.search(/[:@]/)) });
      if (index.parts.some((part) => lost.has(nameKey({ ...index, name: manifests + part })))) lost.set(key, index);
    }
  }
  return lost;
}

async function endJobs(changes: ChangeSet, { lost, lacksOutputs }: DropDependencies): Promise<number> {
  const { state, now } = changes;
  const lacksInputs = async ({ spec }: Job): Promise<boolean> => {
    for (const { job } of spec.inputs?.outputsOf ?? []) {
      // A job that is still to run may produce its outputs again.
      if (!state.jobs.has(job) && (await lacksOutputs(job))) return true;
    }
    return await lost.hasAny(inputsOf(spec));
  };
  const ids: JobId[] = [];
  for (const job of state.jobs.values()) if (await lacksInputs(job)) ids.push(job.id);
  for (const id of ids) {
    // The end of one job can change others, so each job is read again.
    const job = state.jobs.get(id);
    if (job === undefined) continue;
    const loss = { reason: LOST_INPUTS, runnersLost: null, lostWith: undefined, waitMs: 0 };
    const next: Job = isLive(job) ? loseJob(job, loss, now) : job;
    changes.putJob(job, isFinal(next) || isLive(next) ? next : expireJob(next, now, LOST_INPUTS));
  }
  return ids.length;
}
