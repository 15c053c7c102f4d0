import { useEffect, useMemo, useState } from 'preact/hooks';
import type { EventView, JobEventView } from '../../src/api/views/event-view.ts';
import type { JobTimesView } from '../../src/api/views/job-times-view.ts';
import type { JobQuery } from '../../src/client/resources/jobs-client.ts';
import { onChange } from '../api/changes.ts';
import { client } from '../api/client.ts';
import { type Query, useQuery } from '../api/use-query.ts';
import type { Bar } from '../pictures/bar.ts';
import { pathTo } from '../routing/location.ts';
import { jobAfterEvent, jobSpans, readyTime } from './job-times.ts';

/** The first page is shown while the others are read, so it is short. */
const FIRST_PAGE_JOBS = 200;
const PAGE_JOBS = 1000;
/** The maximum number of jobs in a timeline or graph. */
export const JOB_BARS_MAX = 50_000;
/** After more events than this between two reads, as in a hidden page, all jobs are read again instead. */
const MOST_EVENTS = 20_000;

/**
 * The filter of `GET /v1/jobs`. Labels are given either as `name=value` texts in `label`, or as the object `labels`.
 */
export type BarFilter = Omit<JobQuery, 'limit' | 'cursor'> & { readonly label?: string | readonly string[] };

type JobEvent = Extract<EventView, { kind: 'job' }>;

interface JobBars extends Query<readonly Bar[]> {
  /** The newest jobs, while the others are read for the first time. */
  readonly preview: readonly Bar[] | undefined;
}

/**
 * Reads the newest `JOB_BARS_MAX` jobs that match, oldest first. A long list is read once, and then follows the events.
 */
export function useJobBars(filter: BarFilter): JobBars {
  const [, redraw] = useState({});
  const key = JSON.stringify(filter);
  const jobs = useMemo(() => new FollowedJobs(() => redraw({}), filter), [key]);
  useEffect(() => onChange((event) => event === null && jobs.forget()), [jobs]);
  const query = useQuery([key], (signal) => jobs.read(signal), {
    on: (event) => event.kind === 'job' && jobs.note(event),
  });
  return { ...query, preview: query.value === undefined && query.error === null ? jobs.preview : undefined };
}

/** Holds the times of the jobs that match a filter, and updates them from events. */
class FollowedJobs {
  preview: readonly Bar[] | undefined;
  readonly #onPreview: () => void;
  readonly #filter: Omit<BarFilter, 'labels' | 'label'> & { readonly label: string[] };
  readonly #bars = new WeakMap<JobTimesView, Bar>();
  #jobs = new Map<string, JobTimesView>();
  /** The events since the last read, or null if all jobs have to be read again. */
  #events: JobEvent[] | null = null;

  constructor(onPreview: () => void, { labels = {}, label = [], ...filter }: BarFilter) {
    this.#onPreview = onPreview;
    this.#filter = { ...filter, label: [label, Object.entries(labels).map((pair) => pair.join('='))].flat() };
  }

  forget(): void {
    this.#events = null;
  }

  /** Keeps an event for the next read if it may concern these jobs, and returns whether it does. */
  note(event: JobEvent): boolean {
    if (!this.#jobs.has(event.subject) && (event.job === null || !this.#mayMatch(event.job))) return false;
    if ((this.#events?.push(event) ?? 0) > MOST_EVENTS) this.forget();
    return true;
  }

  async read(signal: AbortSignal): Promise<readonly Bar[]> {
    const events = this.#events;
    this.#events = [];
    try {
      // Events give only approximate times, so a list that fits into one page is read again instead of being updated.
      if (events === null || this.#jobs.size < FIRST_PAGE_JOBS) this.#jobs = await this.#list('', signal);
      else await this.#apply(events, signal);
    } catch (error) {
      this.forget();
      throw error;
    }
    return Array.from(this.#jobs.values(), (job) => this.#barOf(job));
  }

  #mayMatch(job: JobEventView): boolean {
    const { label, ...filter } = this.#filter;
    const labels = Object.entries(job.labels).map((pair) => pair.join('='));
    const fields = ['group', 'parent', 'project', 'queue', 'state'] as const;
    return (
      fields.every((field) => (filter[field] ?? job[field]) === job[field]) &&
      label.every((one) => labels.includes(one))
    );
  }

  async #apply(events: readonly JobEvent[], signal: AbortSignal): Promise<void> {
    // Events lack the dependencies of a job, so new jobs are read from the API.
    const [oldestNew] = events.flatMap(({ subject }) => (this.#jobs.has(subject) ? [] : subject)).toSorted();
    if (oldestNew !== undefined) for (const [id, job] of await this.#list(oldestNew, signal)) this.#jobs.set(id, job);
    for (const { id, at, subject, job } of events) {
      const known = this.#jobs.get(subject);
      if (known === undefined || Number(id.split('.')[0]) <= known.index) continue;
      if (job === null || !this.#mayMatch(job)) this.#jobs.delete(subject);
      else this.#jobs.set(subject, jobAfterEvent(known, job, at));
    }
    for (const id of this.#jobs.keys()) {
      if (this.#jobs.size <= JOB_BARS_MAX) break;
      this.#jobs.delete(id);
    }
  }

  /** Reads the pages from the newest job back to the one with the id `oldest`. */
  async #list(oldest: string, signal: AbortSignal): Promise<Map<string, JobTimesView>> {
    const jobs: JobTimesView[] = [];
    let cursor: string | undefined;
    do {
      const limit = cursor === undefined ? FIRST_PAGE_JOBS : Math.min(PAGE_JOBS, JOB_BARS_MAX - jobs.length);
      const query = { ...this.#filter, limit, cursor };
      const page = await client.call('GET /v1/job-times', { query, signal });
      jobs.push(...page.items);
      cursor = page.nextCursor ?? undefined;
      if (cursor !== undefined && this.preview === undefined) this.#showPreview(page.items);
    } while (cursor !== undefined && cursor > oldest && jobs.length < JOB_BARS_MAX);
    return new Map(jobs.toReversed().map((job) => [job.id, job]));
  }

  #showPreview(newest: readonly JobTimesView[]): void {
    // How long a job waited is unknown until its dependencies have been read, so the preview omits that wait.
    this.preview = newest.toReversed().map((job) => toBar(job, job.dependsOn.length === 0 ? 0 : Infinity));
    this.#onPreview();
  }

  #barOf(job: JobTimesView): Bar {
    const known = this.#bars.get(job);
    if (known !== undefined) return known;
    const readyAt = readyTime(job.dependsOn.map((need) => this.#jobs.get(need)));
    const bar = toBar(job, readyAt);
    if (readyAt < Infinity) this.#bars.set(job, bar);
    return bar;
  }
}

function toBar(job: JobTimesView, readyAt: number): Bar {
  const { id, title, state, dependsOn } = job;
  return { id, label: title, href: pathTo(['jobs', id]), state, needs: dependsOn, spans: jobSpans(job, readyAt) };
}
