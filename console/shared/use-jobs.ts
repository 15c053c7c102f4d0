import { useEffect, useMemo } from 'preact/hooks';
import type { EventView } from '../../src/api/views/event-view.ts';
import type { JobView, Page } from '../../src/api/views/views.ts';
import type { QueryOf } from '../../src/client/http/calls.ts';
import { onChange } from '../api/changes.ts';
import { client } from '../api/client.ts';
import { type Query, useQuery } from '../api/use-query.ts';
import { fillPage } from './fill-page.ts';

export type ConsoleJobFilter = QueryOf<'GET /v1/jobs'>;

const PAGE_SIZE = 50;
/** A text that sorts after all job ids. */
const AFTER_IDS = 'g';

/** What the last read of a page of jobs found. */
interface Known {
  shown?: Page<JobView>;
  /** The cursor at which the first request of that read ended. */
  border: string;
  /** Whether no event has since concerned the jobs that are older than `border`. */
  isCurrentBelowBorder: boolean;
}

/**
 * Reads one page of jobs, and keeps it current. If few jobs match the filter, a page takes several requests. A refresh
 * then repeats only the first request, unless an event has concerned the older jobs.
 */
export function useJobs(filter: ConsoleJobFilter): Query<Page<JobView>> {
  const limit = Number(filter.limit ?? PAGE_SIZE);
  const known = useMemo<Known>(() => ({ border: AFTER_IDS, isCurrentBelowBorder: false }), [JSON.stringify(filter)]);

  const read = async (signal: AbortSignal): Promise<Page<JobView>> => {
    const list = (part: ConsoleJobFilter): Promise<Page<JobView>> =>
      client.call('GET /v1/jobs', { query: { ...filter, ...part }, signal });
    const before = known.isCurrentBelowBorder ? known.shown : undefined;
    Object.assign(known, { shown: undefined, isCurrentBelowBorder: true });
    const first = await list({ limit });
    const border = first.nextCursor ?? '';
    const room = limit - first.items.length;
    known.border = border;
    if (room === 0 || border === '') return (known.shown = first);
    const rest = below(before, border, room) ?? (await fillPage(border, room, list));
    return (known.shown = { ...rest, items: [...first.items, ...rest.items] });
  };

  const on = (event: EventView): boolean => {
    if (event.kind !== 'job') return false;
    const { subject } = event;
    const isShown = known.shown?.items.some(({ id }) => id === subject) ?? event.job === null;
    const isInRange = subject >= (known.shown?.nextCursor ?? '') && subject < (filter.cursor ?? AFTER_IDS);
    const matters = isShown || (isInRange && mayMatch(event, filter));
    if (matters && subject < known.border) known.isCurrentBelowBorder = false;
    return matters;
  };
  // After a gap in the events any job may have changed, so the older jobs must be read again too.
  useEffect(() => onChange((event) => void (known.isCurrentBelowBorder &&= event !== null)), [known]);
  return useQuery(['jobs', filter], read, { on });
}

/** Returns the part of a page with ids below `border`, or null if the page ends before it. */
function below(page: Page<JobView> | undefined, border: string, limit: number): Page<JobView> | null {
  if (page === undefined || border <= (page.nextCursor ?? '')) return null;
  const older = page.items.filter(({ id }) => id < border);
  const items = older.slice(0, limit);
  return { items, nextCursor: older.length > limit ? (items.at(-1)?.id ?? null) : page.nextCursor };
}

/**
 * Returns whether an event's job may match a filter. It is not certain, because events lack the command and schedule.
 */
function mayMatch({ job }: Extract<EventView, { kind: 'job' }>, filter: ConsoleJobFilter): boolean {
  if (job === null) return false;
  const fields = ['project', 'queue', 'name', 'group', 'parent', 'runner'] as const;
  const labels = new Set(Object.entries(job.labels).map(([name, value]) => `${name}=${value}`));
  return (
    (filter.state === undefined || filter.state === job.state || filter.state === job.before) &&
    fields.every((field) => filter[field] === undefined || filter[field] === job[field]) &&
    [filter.label ?? []].flat().every((label) => labels.has(label))
  );
}
