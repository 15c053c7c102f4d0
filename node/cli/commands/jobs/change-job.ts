import { isFinalView } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { wantedLabelsOf } from '../../flags/spec-from-flags.ts';
import { reportError } from '../../terminal/report-error.ts';
import { EXIT } from '../../terminal/result.ts';
import type { CANCEL, DELETE, RETRY } from './job-commands.ts';

/**
 * Cancels jobs by id or by label. If one cancellation is refused, the remaining jobs are still cancelled, and the first
 * refusal decides the exit code. An unreachable cluster ends the command at once.
 */
export const cancel: Action<typeof CANCEL> = async (context, { id: ids }, options) => {
  const { project } = options;
  const labels = wantedLabelsOf(options.label);
  const mode = options.queued === true ? 'queued' : 'any';
  if ((labels === undefined) === (ids.length === 0)) throw new UsageError('name the jobs either by ID or with --label');
  if (labels === undefined && project !== undefined) throw new UsageError('--project needs --label');
  const client = connect(context, options);
  if (labels !== undefined) {
    const cancelled = await client.jobs.cancelAll({ labels, project, mode });
    return { value: { cancelled }, text: `${formatCount(cancelled, 'job')} cancelled` };
  }
  let code: number = EXIT.done;
  for (const id of ids) {
    try {
      const job = await client.jobs.cancel(await resolveJobId(client, id), { mode });
      await context.print({ value: job, text: `${job.id} ${isFinalView(job) ? job.state : 'is being cancelled'}` });
    } catch (error) {
      const exitCode = await reportError(context.stderr, error, { format: context.format, command: 'cancel' });
      if (code === EXIT.done) code = exitCode;
      if (exitCode === EXIT.unreachable) return exitCode;
    }
  }
  return code;
};

export const retry: Action<typeof RETRY> = async (context, { id }, options) => {
  const client = connect(context, options);
  const job = await client.jobs.retry(await resolveJobId(client, id));
  return { value: job, text: `${job.id} ${job.state}` };
};

export const deleteJob: Action<typeof DELETE> = async (context, { id: given }, options) => {
  const client = connect(context, options);
  const id = await resolveJobId(client, given);
  await client.jobs.delete(id);
  return { value: { id, deleted: true }, text: `${id} deleted` };
};
