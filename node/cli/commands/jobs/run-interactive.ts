import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { UsageError } from '../../../client/usage-error.ts';
import {
  reservationJobSpec,
  IMAGE_COMMAND,
  KEEP_ALIVE_SCRIPT,
} from '../../../platform/reservation-job/reservation-job.ts';
import type { ActionContext } from '../../terminal/result.ts';
import { attachToJob } from './attach-to-job.ts';
import type { ExecStreams } from './exec.ts';

const RUN_COMMAND = shellCode(readFileSync(new URL('./run-interactive.sh', import.meta.url), 'utf8'));

/** Submits a job that only reserves resources on a machine, and starts the command in it. */
export async function runInteractive(
  context: ActionContext,
  client: QuorateClient,
  spec: JobSpec,
  streams: ExecStreams,
): Promise<number> {
  if (typeof spec.retry === 'object' && spec.retry.maxMemory !== undefined)
    throw new UsageError('--retry-memory cannot be combined with --interactive, because such a job is not retried');
  const { id } = await client.jobs.submit(reservationJobSpec({ name: titleOf(spec), ...spec }));
  const script = [KEEP_ALIVE_SCRIPT, IMAGE_COMMAND, RUN_COMMAND].join('\n');
  return await attachToJob(context, client, id, { command: ['sh', '-c', script, 'sh', ...spec.command], streams });
}

function titleOf({ image, command }: JobSpec): string {
  const imageName = typeof image === 'string' ? image : image?.name;
  const title = command.length === 0 && imageName !== undefined ? imageName : command.join(' ');
  return shorten(title);
}
