import { isFinalView } from '../../../../src/api/views/views.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { errorFormat, reportError } from '../../terminal/report-error.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';

export interface CancelOptions extends ConnectionOptions {
  readonly queued?: true;
}

/** Asks for each, also when one is refused; the exit code is that of the first refusal. */
export async function cancel(
  context: CommandContext,
  [ids]: readonly [ids: readonly string[]],
  options: CancelOptions,
): Promise<number> {
  const client = connect(context, options);
  let code: number = EXIT.done;
  for (const id of ids) {
    try {
      const job = await client.jobs.cancel(await jobIdOf(client, id), {
        mode: options.queued === true ? 'queued' : 'any',
      });
      if (options.json === true) await context.stdout.json(job);
      else await context.stdout.line(`${job.id} ${isFinalView(job) ? job.state : 'is being cancelled'}`);
    } catch (error) {
      const exitCode = await reportError(context.stderr, error, { format: errorFormat(options), command: 'cancel' });
      if (code === EXIT.done) code = exitCode;
      if (exitCode === EXIT.unreachable) return exitCode;
    }
  }
  return code;
}
