import { stripVTControlCharacters } from 'node:util';
import { RE2JS } from 're2js';
import { isFinalView } from '../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import { logLines } from '../../client/log-lines.ts';
import { allJobs, type JobState, type PipelineState } from '../run/pipeline-state.ts';
import { startOrder } from '../run/status.ts';
import { type PipelineJobView, type PipelineView, plannedViews } from './pipeline-view.ts';

/** In percent, by job. */
export type Coverage = ReadonlyMap<JobState, number | null>;

/** Reads the logs of the finished jobs that have a `coverage` pattern. */
export async function readCoverage(client: QuorateClient, state: PipelineState): Promise<Coverage> {
  return new Map(await Array.fromAsync(allJobs(state), async (job) => [job, await coverageOf(client, job)] as const));
}

export function viewOfRun(state: PipelineState, coverage: Coverage): PipelineView {
  const { plan } = state;
  const plannedView = plannedViews(state);
  const jobs = state.jobs.map((job) => ({ ...plannedView(job.planned, job.status), ...resultOf(job, coverage) }));
  const submitted = new Map(state.jobs.filter(({ view }) => view !== null).map((job) => [job.planned, job]));
  const starts = startOrder(plan, (job) => submitted.get(job) ?? null);
  return { ...(plan.name !== null && { name: plan.name }), jobs, starts, ends: state.status };
}

function resultOf(job: JobState, coverage: Coverage): Partial<PipelineJobView> {
  const { planned, view, child, status, optional } = job;
  if (view === null) return {};
  const { id, exitCode, attempts } = view;
  if (child !== null) return { id, child: viewOfRun(child, coverage) };
  if (planned.kind === 'trigger') return { id, ...(isFinalView(view) && { child: null }) };
  const percent = coverage.get(job) ?? null;
  return {
    id,
    ...(status === 'failed' && planned.allowFailure !== false && { allowFailure: optional }),
    ...(exitCode !== null && exitCode !== 0 && { exitCode }),
    ...(attempts.length > 1 && { attempts: attempts.length }),
    ...(percent !== null && { coverage: percent }),
  };
}

/** The first number in the last match of its `coverage` pattern. Null also if the log is gone. */
async function coverageOf(client: QuorateClient, { planned, view }: JobState): Promise<number | null> {
  if (planned.kind !== 'script' || planned.coverage === null || view === null || !isFinalView(view)) return null;
  const pattern = RE2JS.compile(planned.coverage);
  let found: string | undefined;
  try {
    for await (const lines of logLines(client.jobs.logs(view.id))) {
      for (const line of lines) {
        const matcher = pattern.matcher(stripVTControlCharacters(line));
        while (matcher.find()) found = /\d+(?:\.\d+)?/.exec(matcher.group(matcher.groupCount()) ?? '')?.[0] ?? found;
      }
    }
  } catch (error) {
    if (!isClientError(error)) throw error;
    return null;
  }
  return found === undefined ? null : Number(found);
}
