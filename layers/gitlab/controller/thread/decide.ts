import type { QuorateClient } from '../../../../src/client/client.ts';
import { readClusterLevel } from '../../pipelines/run/cluster-level.ts';
import { decidePlay, decideRetry, playableJobs } from '../../pipelines/run/decisions.ts';
import { PIPELINE_LABELS, storeRecord } from '../../pipelines/run/record.ts';
import { StoredRun } from '../../pipelines/run/stored-run.ts';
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
    decisions: {
      from: run.group.labels[PIPELINE_LABELS.decisions] ?? null,
      to: await storeRecord(client, run.group.project, decisions),
    },
    jobs,
    adopt: { commit, ref, source, secrets: run.record.secrets },
  };
}
