import type { JobView } from '../../src/api/views/job-view.ts';
import { formatCommand } from '../../src/api/wording/format.ts';

const TITLE_LENGTH = 120;

/** Its name, or else the beginning of what it runs. */
export function titleOf({ spec: { name, command, image } }: JobView): string {
  const title = name ?? scriptOf(command) ?? formatCommand(command.slice(0, TITLE_LENGTH));
  if (title.trim() === '') return (typeof image === 'string' ? image : image?.name) ?? 'job';
  return title.length > TITLE_LENGTH ? `${title.slice(0, TITLE_LENGTH)}…` : title;
}

/** The script of a command that only runs one in a shell. */
export function scriptOf([program = '', flag, script, ...rest]: readonly string[]): string | undefined {
  return /(^|\/)(ba)?sh$/.test(program) && flag === '-c' && rest.length === 0 ? script : undefined;
}
