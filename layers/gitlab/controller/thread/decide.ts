import type { QuorateClient } from '../../../../src/client/client.ts';
import { readClusterLevel } from '../../pipelines/run/cluster-level.ts';
import { decidePlay, decideRetry, playableJobs } from '../../pipelines/run/decisions.ts';
import type { Decisions } from '../../pipelines/run/pipeline-state.ts';
import { PIPELINE_LABELS, storeRecord } from '../../pipelines/run/record.ts';
import { stopPipeline } from '../../pipelines/run/stop-pipeline.ts';
import { StoredRun } from '../../pipelines/run/stored-run.ts';
import { findSuperseded } from '../../pipelines/run/superseded-jobs.ts';
import { pipelineSubject } from '../../pipelines/start-pipeline.ts';
import type { StoredDecisions, PipelineAction } from './calls.ts';

/** Stores which jobs are played or retried. That has no effect until the group names the stored decisions. */
export async function decide(
  client: QuorateClient,
  id: string,
  action: PipelineAction,
  at: number,
): Promise<StoredDecisions> {
  const run = await StoredRun.open(client, id);
  const { decisions, jobs } =
    action.kind === 'retry'
      ? decideRetry(run, action.jobs, await readClusterLevel(client), at)
      : decidePlay(
          run,
          playableJobs(run.state(), action.job),
          Object.entries(action.variables).map(([key, value]) => ({ key, value })),
          at,
        );
  const { commit = null, ref = null, source = null } = pipelineSubject(run.record);
  return {
    decisions: await storeDecisions(run, decisions),
    jobs,
    adopt: { commit, ref, source, secrets: run.record.secrets },
  };
}

/** Cancels a superseded pipeline, or stores which of its jobs are superseded. Returns null if it has stored nothing. */
export async function interrupt(client: QuorateClient, id: string): Promise<StoredDecisions['decisions'] | null> {
  const run = await StoredRun.open(client, id);
  const found = findSuperseded(run.state());
  if (found === 'all') await stopPipeline(client, id);
  const { superseded: earlier = {} } = run.decisions;
  if (found === 'all' || Object.keys(found).every((key) => key in earlier)) return null;
  return await storeDecisions(run, { ...run.decisions, superseded: { ...found, ...earlier } });
}

async function storeDecisions(
  { client, group }: StoredRun,
  decisions: Decisions,
): Promise<StoredDecisions['decisions']> {
  return {
    from: group.labels[PIPELINE_LABELS.decisions] ?? null,
    to: await storeRecord(client, group.project, decisions),
  };
}
