import { formatNumber, formatRelativeTime, inWords } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';

// A heading has one meaning in all tables, so it decides how a terminal shows the cells below it.

/** What happens to a cell that is wider than its column. */
export type Overflow = 'cut' | 'wrap' | 'keep';

const SUMMARIES = ['WHAT', 'COMMAND', 'TITLE', 'VALUE'];
const EXPLANATIONS = ['REASON', 'WHY', 'PROBLEM', 'MESSAGE', 'NOTES', 'DETAILS'];
const LISTS = ['LABELS', 'SCOPES', 'RULES', 'LIMITS', 'ADDRESSES', 'JOBS', 'CASES', 'WHO', 'OBJECT'];

const IDS = ['ID', 'JOB', 'RUNNER', 'WORKER', 'MEMBER', 'BUILD', 'TEST RUN'];
/**
 * Maps an id column to another column whose presence means that the ids must not be shortened. In a table with STAGE,
 * JOB holds the names of pipeline jobs. In a table with MACHINE, ID holds the ids that a pool's engine has assigned.
 */
const WHOLE_BESIDE: Readonly<Record<string, string>> = { JOB: 'STAGE', ID: 'MACHINE' };
const STATES = ['STATE', 'STATUS', 'RESULT'];
const COUNTS = ['JOBS', 'QUEUED', 'RUNNING', 'ACTIONS', 'CACHED', 'RUNS', 'FIRED', 'SKIPPED', 'MISSED', 'REFUSED'];
const RELATIVE_TIMES = ['STARTED', 'CHANGED', 'USED', 'EXPIRES', 'LAST RUN', 'UPLOADED UNTIL'];
const EXACT_TIMES = ['TIME', 'DUE', 'NEXT', 'RUN'];

const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/**
 * Returns how a column handles wide cells. A column in none of the lists is kept whole, because it may contain what
 * another command needs, such as a name or a path.
 */
export function overflowOf(heading: string): Overflow {
  if (SUMMARIES.includes(heading)) return 'cut';
  return EXPLANATIONS.includes(heading) || LISTS.includes(heading) ? 'wrap' : 'keep';
}

/** Converts a cell from the form that scripts read to a form for people, such as a short id or a relative time. */
export function readableCell(headings: readonly string[], column: number, cell: string, now: number): string {
  const heading = headings[column] ?? '';
  if (headings.some((other) => other === WHOLE_BESIDE[heading])) return cell;
  if (IDS.includes(heading)) return cell.replace(/^\S+(?=$| \()/, shortId);
  if (STATES.includes(heading)) return cell.replace(/^[a-z]\w*$/, inWords);
  if (COUNTS.includes(heading)) return inWords(cell).replaceAll(/\d{4,}/g, (digits) => formatNumber(Number(digits)));
  if (RELATIVE_TIMES.includes(heading) && TIME.test(cell)) return formatRelativeTime(cell, now);
  return EXACT_TIMES.includes(heading) && TIME.test(cell) ? cell.replace(/\.\d+/, '') : cell;
}
