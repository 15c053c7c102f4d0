import { deploymentAround } from '../../../../src/jobs/debug-copy.ts';
import { ranOutOfMemory } from '../../../../src/jobs/more-memory.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { askUser, canAsk } from '../../terminal/ask-user.ts';
import { plain } from '../../terminal/plain-text.ts';
import { EXIT } from '../../terminal/result.ts';
import { attachToJob } from './attach-to-job.ts';
import { streamsOf } from './exec.ts';
import type { DEBUG } from './job-commands.ts';

export const debug: Action<typeof DEBUG> = async (context, { id: given }, options) => {
  const client = connect(context, options);
  const id = await resolveJobId(client, given);
  const original = await client.jobs.get(id);
  const { spec, reason } = original;
  const environment = deploymentAround(original);
  // The entrypoint of an image runs before the script, and may be the deployment itself.
  const canStopBefore = spec.image === undefined;
  if (environment !== undefined && !options.deploy && !(options.before && canStopBefore)) {
    const effect = options.before ? "its image's entrypoint may do so again" : 'its copy would do so again';
    const warning = `this job deploys to ${plain(environment)}, and ${effect}`;
    const remedy = options.before ? 'add --deploy' : 'add --before for a shell before its script, or --deploy';
    if (!canAsk(context)) throw new UsageError(warning, remedy);
    if (!(await askUser(context, `quorate: ${warning}. Continue?`))) return EXIT.failed;
  }
  const { job, command } = await client.jobs.debug(id, { shell: options.before ? 'before' : 'atFailure' });
  await context.print({ note: `quorate: job ${job.id} is a copy of ${id}` });
  // The shell would otherwise show a success, if only a subprocess of the copy is killed.
  if (ranOutOfMemory({ reason }))
    await context.print({ note: `quorate: the original has ended with ${plain(reason ?? '')}` });
  const streams = streamsOf(context, { interactive: true });
  return await attachToJob(context, client, job.id, { command, streams, resume: false });
};
