// Lists the content of jobs and names in small pages, so that the blob thread can walk it without delaying consensus.
import { isFinal, type Job, keptUntil } from '../../../src/jobs/job.ts';
import { keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import { nameOfSchedule } from '../../../src/schedules/schedule.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { contentOf, copiedLogKey, inputsOf, logKey } from '../../../src/state/member.ts';
import type { ContentNeed, OwnedContent, OwnerPage } from '../../blobs/index.ts';
import type { StateStore } from '../storage/ports.ts';

const JOBS_PER_PAGE = 128;
const NAMES_PER_PAGE = 1024;
/** A job that ends sooner after an attempt does not extend its outputs. The days after a retention cover that time. */
const EXTENSION_MIN_MS = 60 * 60 * 1000;

/** Returns whether unfinished work needs some content. */
export type IsNeeded = (need: ContentNeed) => boolean;

export async function ownersAmongJobs(
  store: Pick<StateStore, 'jobs' | 'get'>,
  after: string | null,
  isNeeded: IsNeeded,
): Promise<OwnerPage> {
  const owned: OwnedContent[] = [];
  let count = 0;
  for await (const job of store.jobs(after)) {
    owned.push(...(await contentOfJob(store, job, isNeeded)).filter(({ roots }) => roots.length > 0));
    count += 1;
    if (count === JOBS_PER_PAGE) return { owned, next: job.id };
  }
  return { owned, next: null };
}

/**
 * Names have no order, so a page is an offset. A name may be skipped if others are deleted between two pages. The last
 * page also has the schedules.
 */
export function ownersAmongNames(
  { names, schedules }: Pick<ClusterState, 'names' | 'schedules'>,
  after: string | null,
): OwnerPage {
  const from = Number(after ?? 0);
  const page = Iterator.from(names.values()).drop(from).take(NAMES_PER_PAGE);
  const owned = Array.from(page, (value): OwnedContent => {
    const roots = contentOf([], { table: 'contentName', key: value.name, value });
    return { kind: value.space, project: value.project, name: value.name, part: 'content', roots, keepUntil: null };
  });
  if (owned.length === NAMES_PER_PAGE) return { owned, next: String(from + owned.length) };
  const ofSchedules = Array.from(schedules.values(), (schedule): OwnedContent => {
    return {
      kind: 'schedule',
      ...nameOfSchedule(schedule),
      part: 'inputs',
      roots: inputsOf(schedule.spec),
      keepUntil: null,
    };
  });
  return { owned: [...owned, ...ofSchedules], next: null };
}

async function contentOfJob(
  store: Pick<StateStore, 'get'>,
  job: Job,
  isNeeded: IsNeeded,
): Promise<readonly OwnedContent[]> {
  const owner = { kind: 'job', project: job.plan.project, name: job.id };
  const retainedUntil = isFinal(job) ? keptUntil(job) : Date.now() + job.plan.retentionMs;
  // The outputs of a reused result were stored with the retention of the earlier job.
  const ofReused = job.reuse?.kind === 'hit' && { isExtended: true };
  // The inputs of a job that has ended are not kept.
  const owned: OwnedContent[] = isFinal(job)
    ? []
    : [{ ...owner, part: 'inputs', roots: inputsOf(job.spec), keepUntil: null }];
  for (const { attempt, outputs, outputsLost, assignedAt, endedAt } of job.past) {
    if (outputs !== undefined && outputsLost !== true) {
      const roots = [{ content: 'tree', digest: outputs.rootDigest }] as const;
      const storedUntil = keepOutputsUntil({ ...job, current: { assignedAt } }, endedAt);
      const wantedUntil = job.spec.outputsRetention === undefined && job.shared === undefined ? retainedUntil : 0;
      const keeping =
        wantedUntil > storedUntil + EXTENSION_MIN_MS
          ? { keepUntil: wantedUntil, isExtended: true }
          : { keepUntil: storedUntil, ...ofReused };
      const need = { project: owner.project, use: 'outputs', ...roots[0] } as const;
      owned.push({ ...owner, part: 'outputs', roots, ...keeping, isNeeded: isNeeded(need), endedAt });
    }
    for (const key of [logKey(job.id, attempt), copiedLogKey(job.id, attempt)]) {
      const roots = contentOf([], { table: 'log', key, value: await store.get('log', key) });
      owned.push({ ...owner, part: 'log', roots, keepUntil: retainedUntil, endedAt });
    }
  }
  return owned;
}
