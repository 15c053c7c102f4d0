import type { JobListFilter } from '../../../src/api/endpoints/jobs.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { BUILD_LABEL } from '../../../src/jobs/action-labels.ts';
import { isFinalState } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { IdSet } from './id-walk.ts';
import { termPrefix, JOB_SEARCH_TERMS } from './job-terms.ts';
import type { JobsAmong, StoredJobSearch } from './ports.ts';
import { indexPrefix } from './state-index.ts';
import { FINAL_JOB_PREFIX, TABLE_PREFIXES } from './state-keys.ts';

/**
 * The most labels and projects that are looked up in indexes, because each needs a reader of its own. Further labels,
 * and longer lists of projects, are checked on the jobs.
 */
const LABELS_MAX = 8;
const PROJECTS_MAX = 64;

/**
 * Up to this many live jobs are sorted in memory for each search instead of read from the database. There, their keys
 * lie between the tombstones of many ended jobs, which LevelDB must skip until it has compacted them.
 */
const SORTED_JOBS_MAX = 10_000;

const FINAL_JOBS: IdSet = { kind: 'keys', prefix: FINAL_JOB_PREFIX };

/** What the store knows at the moment of the search. */
export interface SearchContext {
  /** Whether the rows of job-terms.ts can be used. */
  readonly terms: 'complete' | 'incomplete';
  /**
   * The jobs with changes that may not be in the database yet. The database may have them as live although they have
   * ended.
   */
  readonly unwritten: readonly JobId[];
}

/** Returns a set that contains all jobs that the search wants, and as few others as the indexes allow. */
export function candidatesOf({ filter, projects, live }: StoredJobSearch, context: SearchContext): IdSet {
  const liveJobs: IdSet =
    live.size <= SORTED_JOBS_MAX
      ? { kind: 'listed', ids: [...live.keys(), ...context.unwritten].sort() }
      : { kind: 'keys', prefix: TABLE_PREFIXES.job };
  const { state: states } = filter;
  const finalStates = states?.filter(isFinalState) ?? [];
  const isOnlyLive = states !== undefined && finalStates.length === 0;
  const includesLive = states === undefined || finalStates.length < states.length;
  const inFinalStates = finalStates.map((value) => ofProperty({ by: 'finalState', value }));
  /** Returns null if the terms exclude nothing. Only final jobs have terms, so every live job remains a candidate. */
  const withTerms = (finalJobs: IdSet): IdSet | null => {
    if (context.terms === 'incomplete' || isOnlyLive) return null;
    return includesLive ? union([liveJobs, finalJobs]) : finalJobs;
  };
  const terms = termsOf(filter).map(ofTerm);
  const conditions = [
    ...propertiesOf(filter).map(ofProperty),
    states === undefined ? null : union(includesLive ? [liveJobs, ...inFinalStates] : inFinalStates),
    terms.length === 0 ? null : withTerms(intersection(terms)),
    // The projects come last, so that the cursor of a page does not reveal which jobs of other projects match the
    // filter.
    filter.project === undefined ? null : inProjects([filter.project], withTerms),
    projects === undefined ? null : inProjects(projects, withTerms),
  ].filter((set) => set !== null);
  return conditions.length === 0 ? union([liveJobs, FINAL_JOBS]) : intersection(conditions);
}

export function ofProperty(property: JobsAmong): IdSet {
  return { kind: 'keys', prefix: indexPrefix(property) };
}

function ofTerm(term: string): IdSet {
  return { kind: 'keys', prefix: termPrefix(term) };
}

function propertiesOf({ group, parent, awaitedBy, schedule, label, queue }: JobListFilter): JobsAmong[] {
  const properties: JobsAmong[] = [];
  if (group !== undefined) properties.push({ by: 'group', value: group });
  if (parent !== undefined) properties.push({ by: 'parent', value: parent });
  if (awaitedBy !== undefined) properties.push({ by: 'awaitedBy', value: awaitedBy });
  if (schedule !== undefined) properties.push({ by: 'schedule', value: schedule });
  if (label?.[BUILD_LABEL] !== undefined) properties.push({ by: 'invocation', value: label[BUILD_LABEL] });
  if (queue !== undefined && queue !== DEFAULT_NAME) properties.push({ by: 'queue', value: queue });
  return properties;
}

function termsOf({ shortId, name, label = {}, runner, queue }: JobListFilter): string[] {
  const terms: string[] = [];
  if (shortId !== undefined) terms.push(JOB_SEARCH_TERMS.shortId(shortId));
  if (name !== undefined) terms.push(JOB_SEARCH_TERMS.name(name));
  const labels = Object.entries(label).filter(([labelName]) => labelName !== BUILD_LABEL);
  for (const [labelName, value] of labels.slice(0, LABELS_MAX)) terms.push(JOB_SEARCH_TERMS.label(labelName, value));
  if (runner !== undefined) terms.push(JOB_SEARCH_TERMS.runner(runner));
  if (queue === DEFAULT_NAME) terms.push(JOB_SEARCH_TERMS.defaultQueue);
  return terms;
}

/**
 * Returns the jobs of these projects, or null if no index covers all of them.
 * @param patterns the projects, written as in a grant
 */
function inProjects(patterns: readonly string[], withTerms: (finalJobs: IdSet) => IdSet | null): IdSet | null {
  if (patterns.length > PROJECTS_MAX) return null;
  const named: IdSet[] = [];
  const terms: IdSet[] = [];
  for (const pattern of patterns) {
    if (pattern === DEFAULT_NAME) terms.push(ofTerm(JOB_SEARCH_TERMS.defaultProject));
    else if (pattern.endsWith('/*')) terms.push(ofTerm(JOB_SEARCH_TERMS.belowProject(pattern.split('/').slice(0, -1))));
    else if (pattern.endsWith('*')) return null;
    else named.push(ofProperty({ by: 'project', value: pattern }));
  }
  if (terms.length === 0) return union(named);
  const others = withTerms(union(terms));
  return others === null ? null : union([...named, others]);
}

function union(sets: readonly IdSet[]): IdSet {
  return { kind: 'union', sets };
}

function intersection(sets: readonly IdSet[]): IdSet {
  return { kind: 'intersection', sets };
}
