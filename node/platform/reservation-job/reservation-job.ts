import { readFileSync } from 'node:fs';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { shellCode } from '../../../src/base/shell-code.ts';

// A reservation job only reserves resources on a machine for the commands of a client, and ends when that client is
// gone.

const PIPE = shellCode(readFileSync(new URL('./find-pipe.sh', import.meta.url), 'utf8'));
const RESERVATION_JOB = shellCode(readFileSync(new URL('./reservation-job.sh', import.meta.url), 'utf8'));
const KEEP_ALIVE = shellCode(readFileSync(new URL('./keep-alive.sh', import.meta.url), 'utf8'));

/**
 * A shell fragment for the client's command, which keeps the reservation job alive until that shell exits.
 * It opens the job's pipe as descriptor 9, to which the shell must write the exit code for the job.
 */
export const KEEP_ALIVE_SCRIPT = `${PIPE}\n${KEEP_ALIVE}`;

/** A shell fragment that puts the entrypoint of the job's image before its arguments, as the job's own start would. */
export const IMAGE_COMMAND = shellCode(readFileSync(new URL('./image-command.sh', import.meta.url), 'utf8'));

/** Returns the spec of a reservation job. Retries are off by default, because no command would attach to a retry. */
export function reservationJobSpec(spec: Omit<JobSpec, 'command'>): JobSpec {
  const image = spec.image !== undefined && { image: reservationJobImage(spec.image) };
  return { retry: 'never', ...spec, ...image, command: ['sh', '-c', reservationJobScript()] };
}

/** Returns whether a job has the script of a reservation job, whose text may be that of another version. */
export function isReservationJob({ command: [, , script] }: Pick<JobSpec, 'command'>): boolean {
  return /^mkfifo "\$(quorate_)?pipe" \|\| exit$/m.test(script ?? '');
}

/** @param first commands that run before a client can attach, and may use `$quorate_pipe` */
export function reservationJobScript(...first: readonly string[]): string {
  return [PIPE, ...first, RESERVATION_JOB].join('\n');
}

/**
 * Returns the image of a reservation job. Its entrypoint is cleared, because it applies to the client's command
 * instead.
 */
export function reservationJobImage(image: NonNullable<JobSpec['image']>): { name: string; entrypoint: string[] } {
  return { ...(typeof image === 'string' ? { name: image } : image), entrypoint: [] };
}
