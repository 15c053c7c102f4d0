import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { filesFromFlags, withFiles } from '../../flags/files-from-flags.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { readSpec } from '../../flags/read-spec.ts';
import { overriddenBy, specFromFlags } from '../../flags/spec-from-flags.ts';
import { printConsoleLink } from '../../terminal/console-link.ts';
import type { SUBMIT } from './job-commands.ts';

export const submit: Action<typeof SUBMIT> = async (context, { command }, options) => {
  const { file, idempotencyKey } = options;
  if (file === undefined && command.length === 0 && options.image === undefined) {
    throw new UsageError('nothing to submit', 'quorate submit -- COMMAND, or --file FILE with a job spec');
  }
  if (file === '-' && options.stdin === '-') throw new UsageError('--file and --stdin cannot both read standard input');
  const client = connect(context, options);
  const flags = withFiles(
    await specFromFlags(context, client, command, options),
    await filesFromFlags(context, client, options),
  );
  const spec = file === undefined ? { command: [], ...flags } : overriddenBy(flags, await readSpec(context, file));
  const job = await client.jobs.submit(spec as JobSpec, omitUndefined({ idempotencyKey }));
  printConsoleLink(context, client, `jobs/${job.id}`);
  return { value: job, text: job.id };
};
