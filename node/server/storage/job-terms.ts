import { crc32 } from 'node:zlib';
import { SHORT_ID_LENGTH } from '../../../src/base/object-names.ts';
import { BUILD_LABEL } from '../../../src/jobs/action-labels.ts';
import type { FinalJob } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';

/**
 * A term is a property of a final job that lists filter by, and that has no rows in state-index.ts. A job has one empty
 * row for each of its terms:
 *
 *     #t · CRC-32 of the term in 8 hexadecimal digits · job id
 *
 * Terms with the same checksum share their rows, so a reader must check the jobs that it finds.
 */
export const TERM_ROWS = { gte: '#t', lt: '#u' } as const;

/** Deeper projects share the term of their ancestor at this depth, which limits the rows of a job. */
const PROJECT_DEPTH = 4;

/** The texts of the search terms, by the property that they index. */
export const JOB_SEARCH_TERMS = {
  defaultProject: 'default project',
  defaultQueue: 'default queue',
  name: (name: string): string => `name ${name}`,
  label: (name: string, value: string): string => `label ${name}=${value}`,
  /** Returns the term for the id of a job, or for any end of it that is at least as long as its short id. */
  shortId: (id: string): string => `id ${id.slice(-SHORT_ID_LENGTH)}`,
  /** Returns the term for the id of a runner, in the same forms. */
  runner: (id: string): string => `runner ${id.slice(-SHORT_ID_LENGTH)}`,
  /** Returns the term for all projects below the one whose name has these parts. */
  belowProject: (parts: readonly string[]): string => `below ${parts.slice(0, PROJECT_DEPTH).join('/')}`,
} as const;

/** Returns what the keys of a term's rows begin with. */
export function termPrefix(term: string): string {
  return TERM_ROWS.gte + crc32(term).toString(16).padStart(8, '0');
}

export function termKeysOf(job: FinalJob): string[] {
  return termsOf(job).map((term) => termPrefix(term) + job.id);
}

function termsOf({ id, spec, plan, past }: FinalJob): string[] {
  const terms = [JOB_SEARCH_TERMS.shortId(id)];
  if (plan.project === DEFAULT_NAME) terms.push(JOB_SEARCH_TERMS.defaultProject);
  if (plan.queue === DEFAULT_NAME) terms.push(JOB_SEARCH_TERMS.defaultQueue);
  if (spec.name !== undefined) terms.push(JOB_SEARCH_TERMS.name(spec.name));
  for (const [name, value] of Object.entries(spec.labels ?? {})) {
    // `BUILD_LABEL` needs no term, because it has rows in state-index.ts.
    if (name !== BUILD_LABEL) terms.push(JOB_SEARCH_TERMS.label(name, value));
  }
  const runner = past.at(-1)?.runner;
  if (runner !== undefined) terms.push(JOB_SEARCH_TERMS.runner(runner));
  const ancestors = plan.project.split('/').slice(0, -1).slice(0, PROJECT_DEPTH);
  for (let depth = 1; depth <= ancestors.length; depth += 1)
    terms.push(JOB_SEARCH_TERMS.belowProject(ancestors.slice(0, depth)));
  return terms;
}
