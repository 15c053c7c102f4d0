import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';

export async function retry(
  context: CommandContext,
  [id]: readonly [id: string],
  options: ConnectionOptions,
): Promise<number> {
  const client = connect(context, options);
  const job = await client.jobs.retry(await jobIdOf(client, id));
  await (options.json === true ? context.stdout.json(job) : context.stdout.line(`${job.id} ${job.state}`));
  return EXIT.done;
}
