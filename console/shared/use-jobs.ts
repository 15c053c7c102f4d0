import { useMemo } from 'preact/hooks';
import type { EventView } from '../../src/api/views/event-view.ts';
import type { JobView, Page } from '../../src/api/views/views.ts';
import type { QueryOf } from '../../src/client/http/calls.ts';
import { client } from '../api/client.ts';
import { type Query, useQuery } from '../api/use-query.ts';

export type JobFilter = QueryOf<'GET /v1/jobs'>;

const PAGE_SIZE = 50;
/** A request examines a limited number of jobs, so a page of rare ones needs several. */
const REQUESTS_PER_PAGE = 8;

/** One page of jobs, kept current. It may be short although there are further pages. */
export function useJobs(filter: JobFilter): Query<Page<JobView>> {
  const limit = Number(filter.limit ?? PAGE_SIZE);
  // `older` is what the further requests found. They are repeated only when one of the jobs below `border` changes.
  const known = useMemo<{ shown?: Page<JobView>; older?: Page<JobView> | undefined; border?: string }>(
    () => ({}),
    [JSON.stringify(filter)],
  );

  const read = async (signal: AbortSignal): Promise<Page<JobView>> => {
    const list = (more: JobFilter): Promise<Page<JobView>> =>
      client.call('GET /v1/jobs', { query: { ...filter, limit, ...more }, signal });
    let page = await list({});
    const { older } = known;
    const border = page.nextCursor ?? '';
    const isShort = page.items.length < limit && border !== '';
    known.border = border;
    if (isShort && older !== undefined && border > (older.nextCursor ?? '')) {
      const items = [...page.items, ...older.items.filter(({ id }) => id < border)];
      page = { items: items.slice(0, limit), nextCursor: items[limit] ? items[limit - 1]!.id : older.nextCursor };
    } else {
      for (let made = 1; made < REQUESTS_PER_PAGE && page.items.length < limit && page.nextCursor !== null; made++) {
        const next = await list({ cursor: page.nextCursor, limit: limit - page.items.length });
        page = { items: [...page.items, ...next.items], nextCursor: next.nextCursor };
      }
    }
    known.older = isShort ? page : undefined;
    known.shown = page;
    return page;
  };

  const on = (event: EventView): boolean => {
    if (event.kind !== 'job') return false;
    const { subject } = event;
    const isShown = known.shown?.items.some(({ id }) => id === subject) ?? false;
    const isInRange = subject >= (known.shown?.nextCursor ?? '') && subject < (filter.cursor ?? 'g');
    const matters = isShown || (isInRange && mayMatch(event, filter));
    if (matters && subject < (known.border ?? '')) known.older = undefined;
    return matters;
  };
  return useQuery(['jobs', filter], read, { on });
}

/** Events have neither the command nor the schedule of a job. */
function mayMatch({ job }: Extract<EventView, { kind: 'job' }>, filter: JobFilter): boolean {
  if (job === null) return false;
  const fields = ['state', 'project', 'queue', 'name', 'group', 'parent', 'runner'] as const;
  const labels = new Set(Object.entries(job.labels).map(([name, value]) => `${name}=${value}`));
  return (
    fields.every((field) => filter[field] === undefined || filter[field] === job[field]) &&
    [filter.label ?? []].flat().every((label) => labels.has(label))
  );
}
