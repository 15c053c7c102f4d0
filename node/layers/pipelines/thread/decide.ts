import type { QuorateClient } from '../../../../src/client/client.ts';
import { decidePlay, decideRetry, playableJobs } from '../../../pipelines/run/decisions.ts';
import { LABELS, storeRecord } from '../../../pipelines/run/record.ts';
import { StoredRun } from '../../../pipelines/run/stored-run.ts';
import { subjectOf } from '../../../pipelines/start-pipeline.ts';
import type { PipelineWish } from '../../../server/service/jobs/pipeline-evaluation.ts';
import type { StoredDecisions } from './calls.ts';

/** Stores the decisions that fulfil a wish. They have no effect until the group names them. */
export async function decide(client: QuorateClient, id: string, wish: PipelineWish): Promise<StoredDecisions> {
  const run = await StoredRun.open(client, id);
  const { decisions, jobs } =
    wish.kind === 'retry'
      ? decideRetry(run, wish.jobs)
      : decidePlay(
          run,
          playableJobs(run.state(), wish.job),
          Object.entries(wish.variables).map(([key, value]) => ({ key, value })),
        );
  const { commit = null, ref = null, source = null } = subjectOf(run.record);
  return {
    decisions: {
      from: run.group.labels[LABELS.decisions] ?? null,
      to: await storeRecord(client, run.group.project, decisions),
    },
    jobs,
    adopt: { commit, ref, source, secrets: run.record.secrets },
  };
}
