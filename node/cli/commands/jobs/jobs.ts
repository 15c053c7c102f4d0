import type { AttemptView, JobView } from '../../../../src/api/views/views.ts';
import { formatCommand, formatShortDuration } from '../../../../src/api/wording/format.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { JobQuery } from '../../../../src/client/resources/jobs-client.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined, readTimeFlag } from '../../flags/flag-values.ts';
import { withResolvedIds } from '../../flags/resolve-id.ts';
import { wantedLabelsOf } from '../../flags/spec-from-flags.ts';
import { plain } from '../../terminal/plain-text.ts';
import { EXIT } from '../../terminal/result.ts';
import { table } from '../../terminal/table.ts';
import { truncateToWidth } from '../../terminal/text-width.ts';
import type { JOBS } from './job-commands.ts';

const PIPED_WHAT_WIDTH = 48;
const HEADING = ['ID', 'STATE', 'EXIT', 'TRY', 'AGE', 'RAN', 'QUEUE', 'WHAT'];
const OPTIONAL = ['QUEUE', 'TRY', 'RAN', 'EXIT'];

export const jobs: Action<typeof JOBS> = async (context, _, options) => {
  const client = connect(context, options);
  const limit = options.all ? Infinity : options.limit;
  const found: JobView[] = [];
  let hasMore = false;
  const query = await withResolvedIds(client, queryOf(options, limit));
  for await (const job of client.jobs.all(query)) {
    hasMore = found.length === limit;
    if (hasMore) break;
    await context.print({ value: job });
    if (context.stdout.closed) return EXIT.done;
    found.push(job);
  }
  const now = Date.now();
  const isUnknown = found.length === 0 && query.runner !== undefined && query.runner === options.runner;
  const unknown = isUnknown ? 'No job matches. --runner takes an ID, or a name from quorate runner list' : undefined;
  return {
    text: (columns) =>
      table(
        HEADING,
        found.map((job) => jobRow(job, now, columns || PIPED_WHAT_WIDTH)),
        columns,
        OPTIONAL,
      ),
    note: hasMore ? `Showing the first ${limit}; use --limit N or --all to see more` : unknown,
  };
};

function queryOf(options: OptionsOf<typeof JOBS>, limit: number): JobQuery {
  const { state, queue, project, name, search, runner, group, parent, schedule, label } = options;
  const now = Date.now();
  const since = readTimeFlag('--since', options.since, now);
  const until = readTimeFlag('--until', options.until, now);
  return {
    ...omitUndefined({ state, queue, project, name, search, runner, group, parent, schedule }),
    ...omitUndefined({ labels: wantedLabelsOf(label), since, until }),
    // One job beyond the limit shows whether there are more.
    limit: Math.min(limit + 1, LIMITS.listMax),
  };
}

function jobRow(job: JobView, now: number, whatWidth: number): readonly string[] {
  const what = job.spec.name ?? formatCommand(job.spec.command);
  return [
    job.id,
    job.state,
    job.exitCode === null ? (job.signal ?? '') : String(job.exitCode),
    job.attempts.length === 0 ? '' : String(job.attempts.length),
    formatShortDuration(now - Date.parse(job.submittedAt)),
    ranFor(job.attempts.at(-1), now),
    job.queue,
    truncateToWidth(plain(what), whatWidth),
  ];
}

function ranFor(attempt: AttemptView | undefined, now: number): string {
  if (attempt === undefined || attempt.startedAt === null) return '';
  const end = attempt.endedAt === null ? now : Date.parse(attempt.endedAt);
  return formatShortDuration(end - Date.parse(attempt.startedAt));
}
