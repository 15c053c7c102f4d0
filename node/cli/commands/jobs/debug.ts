import { deploymentOf } from '../../../../src/jobs/debug-copy.ts';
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
  const environment = options.before || options.deploy ? undefined : deploymentOf((await client.jobs.get(id)).spec);
  if (environment !== undefined) {
    const warning = `this job deploys to ${plain(environment)}, and its copy would do so again`;
    if (!canAsk(context)) throw new UsageError(warning, 'add --before for a shell before its script, or --deploy');
    if (!(await askUser(context, `quorate: ${warning}. Continue?`))) return EXIT.failed;
  }
  const { job, command } = await client.jobs.debug(id, { shell: options.before ? 'before' : 'atFailure' });
  await context.print({ note: `quorate: job ${job.id} is a copy of ${id}` });
  const streams = streamsOf(context, { interactive: true });
  return await attachToJob(context, client, job.id, { command, streams, resume: false });
};
