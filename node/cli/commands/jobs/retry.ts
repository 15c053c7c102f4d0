import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';
import type { RETRY } from './job-commands.ts';

export const retry: Action<typeof RETRY> = async (context, { id }, options) => {
  const client = connect(context, options);
  const job = await client.jobs.retry(await jobIdOf(client, id));
  return { value: job, text: `${job.id} ${job.state}` };
};
