import { LRUCache } from 'lru-cache';
import type { PipelineJobsView, PipelineJobView } from '../../api/pipeline-view.ts';
import { lastAttemptTimes } from '../../../../src/api/views/attempt-times.ts';
import { isFinalView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { allJobs, fullName, type PipelineJobState } from '../../pipelines/run/pipeline-state.ts';
import { PIPELINE_LABELS } from '../../pipelines/run/record.ts';
import { combinedStatus } from '../../pipelines/run/status.ts';
import { StoredRun } from '../../pipelines/run/stored-run.ts';
import type { JobsPage } from './calls.ts';
import { toCommitView } from './commit-view.ts';

const MAX_CACHED_JOBS = 20_000;

type JobList = Omit<PipelineJobsView, 'nextCursor'> & { readonly index: number };

/** Answers `GET /v1/pipelines/:id/jobs`. A list is kept until its group changes, for further pages and readers. */
export class JobLists {
  readonly #lists = new LRUCache<string, JobList>({
    maxSize: MAX_CACHED_JOBS,
    sizeCalculation: ({ items }) => items.length + 1,
  });

  /** Returns one page of a pipeline's jobs. The cursor is the number of jobs before the page. */
  async page(client: QuorateClient, id: string, page: JobsPage): Promise<PipelineJobsView> {
    const { limit, cursor = '0' } = page;
    if (!/^\d{1,9}$/.test(cursor))
      throw new Rejection('invalidRequest', 'cursor: must be the nextCursor of a page', { field: 'cursor' });
    const { index, labels } = await client.groups.get(id);
    const known = this.#lists.get(id);
    const isCached = known?.index === index && (await canRead(client, labels[PIPELINE_LABELS.record] ?? ''));
    const listed = isCached ? known : listOf(await StoredRun.open(client, id));
    this.#lists.set(id, listed);
    const { status, stages, commit, items } = listed;
    const end = Number(cursor) + limit;
    return {
      status,
      stages,
      ...(commit && { commit }),
      items: items.slice(Number(cursor), end),
      nextCursor: end < items.length ? `${end}` : null,
    };
  }
}

/**
 * Returns whether the caller may read the record of a pipeline. A list that was cached for another caller must not
 * reach one who could not have computed it.
 */
function canRead({ blobs }: QuorateClient, record: string): Promise<boolean> {
  return blobs.stat(parseName(record).hash).then(
    () => true,
    () => false,
  );
}

function listOf(run: StoredRun): JobList {
  const state = run.state();
  const stages = [...Map.groupBy(state.jobs, ({ planned }) => planned.stage)];
  const commit = toCommitView(state.variables);
  return {
    index: run.group.index,
    status: state.status,
    stages: stages.map(([name, jobs]) => ({ name, status: combinedStatus(jobs) })),
    ...(commit && { commit }),
    items: allJobs(state).map(toPipelineJobView),
  };
}

function toPipelineJobView(job: PipelineJobState): PipelineJobView {
  const { planned, path, status, optional, view, child } = job;
  const { kind, stage, needs, when, environment, confirmation } = planned;
  const lastAttempt = lastAttemptTimes(view?.attempts ?? []);
  return {
    name: fullName(job),
    path: [...path],
    kind,
    stage,
    needs: needs && [...needs],
    when,
    status,
    allowFailure: optional,
    environment: environment?.name ?? null,
    ...(confirmation && { confirmation }),
    job: view?.id ?? null,
    attempts: view?.attempts.length ?? 0,
    exitCode: view?.exitCode ?? null,
    submittedAt: view?.submittedAt ?? null,
    startedAt: view?.attempts.find(({ startedAt }) => startedAt !== null)?.startedAt ?? null,
    finishedAt: finishedAt(job),
    ...(lastAttempt && { lastAttempt }),
    ...(view?.reuse && { reuse: view.reuse }),
    child: child && { status: child.status, stages: [...child.plan.stages] },
  };
}

/** Returns when a job ended, or null. A trigger job that waits for its child ends with the child's last job. */
function finishedAt({ planned, status, view, child }: PipelineJobState): string | null {
  if (view === null || !isFinalView(view) || status === 'running' || status === 'manual') return null;
  const inner = child !== null && planned.kind === 'trigger' && planned.strategy !== null ? child.jobs : [];
  return (
    [view.finalAt, ...inner.map(finishedAt)]
      .filter((time) => time !== null)
      .toSorted()
      .at(-1) ?? null
  );
}
