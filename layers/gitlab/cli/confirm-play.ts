import { UsageError } from '../../../node/client/usage-error.ts';
import { allJobs, type PipelineJobState } from '../pipelines/run/pipeline-state.ts';
import type { StoredRun } from '../pipelines/run/stored-run.ts';
import { describeOutdated } from '../../../src/api/wording/describe-repository-event.ts';
import { type ActionContext, plain, askUser, canAsk } from '../../../node/cli/index.ts';

/**
 * Shows the `manual_confirmation` of the jobs and, in a terminal, asks the user to confirm.
 * @throws UsageError unless the user confirms, or has passed --yes
 */
export async function confirmPlay(
  context: ActionContext,
  name: string,
  jobs: readonly PipelineJobState[],
  { yes }: { readonly yes?: boolean },
): Promise<void> {
  const texts = new Set(jobs.flatMap(({ planned }) => planned.confirmation || []));
  if (texts.size === 0) return;
  const question = plain(`${name} asks: ${[...texts].join(' ').trim().replaceAll(/\s+/g, ' ')}`);
  if (yes) return await context.print({ note: `${question} (confirmed with --yes)` });
  if (!canAsk(context)) throw new UsageError(question, 'confirm with --yes');
  if (!(await askUser(context, `${question}\nPlay it?`))) throw new UsageError(`${name} was not played`);
}

/** Warns if the jobs deploy a commit that is no longer the latest of its ref. */
export async function warnIfOutdated(
  context: ActionContext,
  run: StoredRun,
  jobs: readonly PipelineJobState[],
): Promise<void> {
  const { client, group } = run;
  // A job that deploys nothing may be the gate before a deployment.
  const following = allJobs(run.state()).filter(({ status }) => status === 'blocked' || status === 'skipped');
  // The child of a trigger job is not known before it runs, and may deploy.
  const mayDeploy = ({ planned }: PipelineJobState): boolean =>
    planned.environment?.action === 'start' || planned.kind === 'trigger';
  if (![...jobs, ...following].some(mayDeploy)) return;
  // The warning is only advice, and older nodes cannot give it.
  const { outdatedBy } = await client.pipelines.jobs(group.id, { limit: 1 }).catch(() => ({ outdatedBy: undefined }));
  if (outdatedBy !== undefined)
    await context.print({ note: plain(`quorate: warning: ${describeOutdated(outdatedBy)}`) });
}
