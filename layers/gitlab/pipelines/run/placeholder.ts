import type { JobView } from '../../../../src/api/views/views.ts';

/** The command of the job that stands for one that cannot start. It prints the reason, which is its input. */
export const PLACEHOLDER_COMMAND = ['sh', '-c', 'cat; exit 1'];

export function isPlaceholder({ spec: { command } }: JobView): boolean {
  return command.length === PLACEHOLDER_COMMAND.length && command.every((word, at) => word === PLACEHOLDER_COMMAND[at]);
}
