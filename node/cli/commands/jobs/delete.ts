import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';
import type { DELETE } from './job-commands.ts';

export const deleteJob: Action<typeof DELETE> = async (context, { id: given }, options) => {
  const client = connect(context, options);
  const id = await jobIdOf(client, given);
  await client.jobs.delete(id);
  return { value: { id, deleted: true }, text: `${id} deleted` };
};
