import type { JobView } from '../../src/api/views/job-view.ts';
import { formatCommand } from '../../src/api/wording/format.ts';

const TITLE_LENGTH = 120;

/** Its name, or else the beginning of what it runs. */
export function titleOf({ spec: { name, command, image } }: JobView): string {
  const script = command.length === 3 && command[1] === '-c' ? command[2] : undefined;
  const title = name ?? script ?? formatCommand(command.slice(0, TITLE_LENGTH));
  if (title.trim() === '') return (typeof image === 'string' ? image : image?.name) ?? 'job';
  return title.length > TITLE_LENGTH ? `${title.slice(0, TITLE_LENGTH)}…` : title;
}
