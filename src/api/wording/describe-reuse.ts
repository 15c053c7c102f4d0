import type { ReuseView } from '../views/views.ts';
import { formatCount, formatShortDuration, inWords } from './format.ts';

type Change = NonNullable<ReuseView['changes']>[number];

/** The causes of a miss whose names do not explain them. */
const SHORT_CAUSES: Partial<Record<NonNullable<ReuseView['cause']>, string>> = {
  new: 'no earlier result',
  unsuccessful: 'an equal job did not succeed',
  unfinished: 'an equal job has not ended',
  tainted: 'the earlier result is not reliable',
  evicted: 'the earlier result is gone',
  noKey: 'see quorate explain',
};

/** Returns a sentence that says whether a job has reused a result, and if not, why it runs. */
export function describeReuse(reuse: ReuseView): string {
  if (reuse.state === 'waiting') return `it waits for the result of the equal job ${reuse.job}`;
  if (reuse.state === 'hit')
    return `reused from job ${reuse.job}, which took ${formatShortDuration(reuse.savedMs ?? 0)}`;
  return `not reused: ${describeMiss(reuse)}`;
}

/** Returns a few words about a hit or a miss, for a table. */
export function summarizeReuse({ state, cause = 'new', changes = [], hasMoreChanges }: ReuseView): string {
  if (state === 'hit') return 'reused';
  const [first] = changes;
  if (first === undefined) return `not reused: ${SHORT_CAUSES[cause] ?? inWords(cause)}`;
  return `${nameChange(first)} changed${changes.length > 1 || hasMoreChanges ? ', and more' : ''}`;
}

/** Returns how many of these jobs were reused and how long they would have run together, or null if none was. */
export function describeSaving(outcomes: readonly (ReuseView | undefined)[]): string | null {
  const saved = outcomes.flatMap((reuse) => (reuse?.state === 'hit' ? (reuse.savedMs ?? 0) : []));
  if (saved.length === 0) return null;
  const totalMs = saved.reduce((sum, ms) => sum + ms);
  return `reused ${saved.length} of ${formatCount(outcomes.length, 'job')}, which saved ${formatShortDuration(totalMs)}`;
}

function describeMiss({ cause = 'new', job, changes = [], hasMoreChanges, detail = '' }: ReuseView): string {
  const changed = [...changes.map(nameChange), ...(hasMoreChanges ? ['more'] : [])];
  return {
    new: 'no earlier job like it is known',
    changed: `changed since job ${job}: ${changed.join(', ')}`,
    fresh: 'it asked for a fresh result, or was retried',
    tooOld: `the equal job ${job} is older than its maxAge`,
    unsuccessful: `the equal job ${job} did not succeed at once`,
    replaced: `another equal job has failed or has replaced the result of job ${job}`,
    tainted: `the equal job ${job} had a problem on its machine, a user's connection, a test run with --max-skipped or another token, or children other than test jobs that passed at once within its key, or its secrets, inputs, limits or machine changed while it ran`,
    evicted: `the outputs or the log of the equal job ${job} are gone`,
    otherSystem: `no machine has the system on which the equal job ${job} ran`,
    otherLimits: `the token of the equal job ${job} had other limits`,
    unfinished: `the equal job ${job} has not ended`,
    noKey: detail,
  }[cause];
}

function nameChange({ kind, name }: Change): string {
  if (kind === 'field' && name.includes(' ')) return name;
  return kind === 'dependency' ? `outputs of ${name}` : `${kind} ${name}`;
}
