import { Variables } from '../../../../src/gitlab/job/variables.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { shorten } from '../../../../src/base/shorten.ts';
import { decidePlay, decideRetry, playableJobs } from '../../../pipelines/run/decisions.ts';
import { LABELS, storeRecord } from '../../../pipelines/run/record.ts';
import { StoredRun } from '../../../pipelines/run/stored-run.ts';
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
  const predefined = new Variables(run.record.variables.predefined);
  const valueOf = (key: string): string | null => shorten(predefined.expand(`$${key}`)) || null;
  return {
    decisions: {
      from: run.group.labels[LABELS.decisions] ?? null,
      to: await storeRecord(client, run.group.project, decisions),
    },
    jobs,
    adopt: {
      commit: valueOf('CI_COMMIT_SHA'),
      ref: valueOf('CI_COMMIT_REF_NAME'),
      source: valueOf('CI_PIPELINE_SOURCE'),
      secrets: run.record.secrets,
    },
  };
}
