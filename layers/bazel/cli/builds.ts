import type { Action } from '../../../node/cli/flags/define-command.ts';
import type { InvocationView } from '../api/invocation-view.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import { formatCount, formatShortDuration, formatSize } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { FinalState, JobState } from '../../../src/jobs/job.ts';
import { connect, formatFields, pageResult, resolveId, table } from '../../../node/cli/index.ts';
import type { BUILD, BUILDS } from './build-commands.ts';

const LIST_HEADING = ['BUILD', 'STATE', 'STARTED', 'TOOK', 'ACTIONS', 'CACHED', 'USER', 'COMMAND'];
const LIST_OPTIONAL = ['CACHED', 'USER', 'ACTIONS', 'STARTED'];
const TIMELINE_HEADING = ['AT', 'QUEUED', 'FILES', 'RAN', 'RUNNER', 'STATE', 'JOB', 'WHAT'];
const TIMELINE_OPTIONAL = ['FILES', 'RUNNER', 'QUEUED', 'STATE'];

/** The last attempt of an action that ran on a machine of the cluster. All times are in milliseconds. */
interface TimelineEntry {
  readonly job: string;
  readonly what: string;
  readonly state: JobState | FinalState;
  readonly runner: string;
  /** The start of the attempt, relative to the start of the build. */
  readonly atMs: number;
  /** How long the job waited for a runner. */
  readonly queuedMs: number;
  /** How long the job waited for its input files on that runner. */
  readonly preparedMs: number;
  readonly ranMs: number;
}

interface Timeline {
  readonly jobs: number;
  readonly runners: number;
  /** The total running time of all jobs. */
  readonly ranMs: number;
  /** The slowest jobs, in the order of their start. */
  readonly longest: readonly TimelineEntry[];
}

export const builds: Action<typeof BUILDS> = async (context, { id }, { limit, project, ...options }) => {
  const client = connect(context, options);
  if (id === undefined) {
    const page = await client.invocations.list({ limit, project });
    return pageResult(page, { heading: LIST_HEADING, rowOf: buildRow, optional: LIST_OPTIONAL });
  }
  const build = await client.invocations.get(await resolveId(client, 'build', id, project), { project });
  const jobs = client.jobs.all({ labels: { invocation: build.id }, project, limit: LIMITS.listMax });
  const timeline = await buildTimeline(jobs, { startedAt: Date.parse(build.startedAt), now: Date.now(), limit });
  return { value: { ...build, timeline }, text: (columns) => describeBuild(build, timeline, columns) };
};

export const build: Action<typeof BUILD> = {
  list: (context, _, options, program) => builds(context, { id: undefined }, options, program),
  show: builds,
};

function buildRow(build: InvocationView): readonly string[] {
  return [
    build.id,
    build.state,
    build.startedAt,
    formatBuildTime(build),
    String(build.actions ?? ''),
    String(build.cacheHits ?? ''),
    build.user ?? '',
    build.command ?? '',
  ];
}

function describeBuild(build: InvocationView, timeline: Timeline, columns: number | null): string {
  const { jobs, runners, ranMs, longest } = timeline;
  const ran = `${formatCount(jobs, 'job')} on ${formatCount(runners, 'machine')}, ${formatShortDuration(ranMs)} of work`;
  const head = formatFields([
    ['build', build.id],
    ['project', build.project],
    ['state', build.state],
    ['command', build.command],
    ['tool', build.tool],
    ['user', build.user],
    ['started', build.startedAt],
    ['took', formatBuildTime(build)],
    ['exit code', build.exitCode === null ? null : String(build.exitCode)],
    ['actions', build.actions === null ? null : `${build.actions}, ${build.cacheHits ?? 0} of them from the cache`],
    ['executed', ran],
    [
      'events',
      build.events.lost ? 'not in the restored backup' : `${build.events.count}, ${formatSize(build.events.bytes)}`,
    ],
  ]);
  if (longest.length === 0) return head;
  const more = longest.length < jobs ? `\n\nThe ${longest.length} slowest jobs:` : '';
  return `${head}${more}\n\n${table(TIMELINE_HEADING, longest.map(entryRow), columns, TIMELINE_OPTIONAL)}`;
}

function entryRow(entry: TimelineEntry): readonly string[] {
  return [
    formatShortDuration(entry.atMs),
    formatShortDuration(entry.queuedMs),
    formatShortDuration(entry.preparedMs),
    formatShortDuration(entry.ranMs),
    shortId(entry.runner),
    entry.state,
    entry.job,
    entry.what,
  ];
}

function formatBuildTime({ durationMs, startedAt, state }: InvocationView): string {
  if (durationMs !== null) return formatShortDuration(durationMs);
  return state === 'running' ? formatShortDuration(Date.now() - Date.parse(startedAt)) : '';
}

/**
 * Summarizes the jobs of a build, and selects the `limit` slowest ones.
 * @param startedAt the start of the build, in milliseconds since the epoch
 * @param now the time that counts as the end of jobs that are still running
 */
async function buildTimeline(
  jobs: AsyncIterable<JobView>,
  { startedAt, now, limit }: { readonly startedAt: number; readonly now: number; readonly limit: number },
): Promise<Timeline> {
  const entries: TimelineEntry[] = [];
  let count = 0;
  for await (const job of jobs) {
    count += 1;
    const entry = toTimelineEntry(job, startedAt, now);
    if (entry !== null) entries.push(entry);
  }
  const runners = new Set(entries.map(({ runner }) => runner));
  const ranMs = entries.reduce((sum, entry) => sum + entry.ranMs, 0);
  const longest = entries.toSorted((a, b) => totalMs(b) - totalMs(a)).slice(0, limit);
  return { jobs: count, runners: runners.size, ranMs, longest: longest.toSorted((a, b) => a.atMs - b.atMs) };
}

function totalMs({ queuedMs, preparedMs, ranMs }: TimelineEntry): number {
  return queuedMs + preparedMs + ranMs;
}

/** Returns the timeline entry of a job, or null if its last attempt has not started. */
function toTimelineEntry(job: JobView, startedAt: number, now: number): TimelineEntry | null {
  const attempt = job.attempts.at(-1);
  if (attempt?.startedAt === undefined || attempt.startedAt === null) return null;
  const submitted = Date.parse(job.submittedAt);
  const assigned = Date.parse(attempt.assignedAt);
  const began = Date.parse(attempt.startedAt);
  const ended = attempt.endedAt === null ? now : Date.parse(attempt.endedAt);
  return {
    job: job.id,
    what: job.spec.name ?? job.spec.command.join(' '),
    state: job.state,
    runner: attempt.runner,
    atMs: Math.max(0, began - startedAt),
    queuedMs: Math.max(0, assigned - submitted),
    preparedMs: Math.max(0, began - assigned),
    ranMs: Math.max(0, ended - began),
  };
}
