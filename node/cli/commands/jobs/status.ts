import { type AttemptView, isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { describeWait } from '../../../../src/api/wording/describe-explanation.ts';
import { describeReuse } from '../../../../src/api/wording/describe-reuse.ts';
import {
  formatCommand,
  formatCount,
  formatShortDuration,
  formatSize,
  inWords,
} from '../../../../src/api/wording/format.ts';
import { requestedMemoryOf } from '../../../../src/api/wording/requested-memory.ts';
import { shortId } from '../../../../src/base/object-names.ts';
import { unreachable } from '../../../../src/base/errors.ts';
import { describeEnd } from '../../../client/job-exit.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { formatLabels } from '../../terminal/format-values.ts';
import { formatFields, table } from '../../terminal/table.ts';
import type { STATUS } from './job-commands.ts';

export const status: Action<typeof STATUS> = async (context, { id }, options) => {
  const client = connect(context, options);
  if (options.tree === true) return (await import('./status-tree.ts')).loadStatusTree(client, id);
  const job = await client.jobs.get(await resolveJobId(client, id));
  return { value: job, text: (columns) => describeJob(job, Date.now(), columns) };
};

/**
 * Formats a job and its attempts.
 * @param columns the width of the terminal, or null for no limit
 */
function describeJob(job: JobView, now: number, columns: number | null): string {
  const { spec } = job;
  const state = isFinalView(job) ? describeEnd(job) : job.state;
  const facts: readonly (readonly [name: string, value: string | null])[] = [
    ['job', job.id],
    ['state', columns === null ? state : state.replace(/^\w+/, inWords)],
    ['why', whyNotEnded(job)],
    ['reuse', job.reuse === undefined ? null : describeReuse(job.reuse)],
    ['name', spec.name ?? null],
    ['command', formatCommand(spec.command)],
    ['project', job.project],
    ['queue', job.queue],
    ['machine', job.attempts.at(-1)?.runnerName ?? null],
    ['pool', job.attempts.at(-1)?.pool ?? null],
    ...(job.attempts.at(-1)?.devices ?? []).map(
      ({ kind, labels }) => ['device', `${kind} ${formatLabels(labels)}`.trim()] as const,
    ),
    ['group', columns === null || job.group === null ? job.group : shortId(job.group)],
    ['schedule', job.schedule === null ? null : `${job.schedule.name}, ${job.schedule.due ?? 'triggered manually'}`],
    ['labels', spec.labels === undefined ? null : formatLabels(spec.labels)],
    ['resources', spec.resources === undefined ? null : JSON.stringify(spec.resources)],
    ['inputs', inputsOf(spec.inputs)],
    ['outputs', outputsOf(job)],
    ['caches', spec.caches === undefined ? null : spec.caches.map(({ key, path }) => `${path} (${key})`).join(', ')],
    ['constraints', spec.constraints === undefined ? null : spec.constraints.join(', ')],
    [
      'submitted',
      `${job.submittedAt} by ${job.submittedBy}, ${formatShortDuration(now - Date.parse(job.submittedAt))} ago`,
    ],
    ['ended', job.finalAt],
  ];
  // A terminal does not show empty values, because the specs of pipeline jobs contain empty lists and objects.
  const head = formatFields(columns === null ? facts : facts.filter(([, value]) => value !== '' && value !== '{}'));
  if (job.attempts.length === 0) return head;
  return `${head}\n\n${table(
    HEADING,
    job.attempts.map((attempt) => attemptRow(job, attempt, now)),
    columns,
    OPTIONAL,
  )}`;
}

/** Describes what a job waits for, or returns null if it is running or final. */
function whyNotEnded(job: JobView): string | null {
  switch (job.state) {
    case 'waiting':
      return job.waitsFor === null ? null : describeWait(job.waitsFor);
    case 'queued':
      return `no runner has been found yet (quorate explain ${job.id})`;
    case 'assigned':
      return job.reason ?? 'assigned to a runner that has not reported its start yet';
    case 'running':
    case 'succeeded':
    case 'failed':
    case 'timedOut':
    case 'cancelled':
    case 'lost':
    case 'expired':
      return null;
    default:
      return unreachable(job.state);
  }
}

const HEADING = ['TRY', 'STATE', 'EXIT', 'STARTED', 'RAN', 'CPU', 'MEMORY', 'READ', 'WRITTEN', 'RUNNER', 'REASON'];
/** The columns that a narrow terminal may omit. REASON is among them, because `state` shows the last reason too. */
const OPTIONAL = ['READ', 'WRITTEN', 'CPU', 'MEMORY', 'STARTED', 'REASON', 'RAN'];

function attemptRow(job: JobView, attempt: AttemptView, now: number): readonly string[] {
  const { startedAt, endedAt, usage } = attempt;
  const end = endedAt === null ? now : Date.parse(endedAt);
  return [
    String(attempt.attempt),
    attempt.state,
    attempt.exitCode === null ? (attempt.signal ?? '') : String(attempt.exitCode),
    startedAt ?? '',
    startedAt === null ? '' : formatShortDuration(end - Date.parse(startedAt)),
    usage === null ? '' : formatShortDuration(usage.cpuUserMs + usage.cpuSystemMs),
    describeMemory(job, attempt),
    sizeOrBlank(usage?.readBytes ?? 0),
    sizeOrBlank(usage?.writtenBytes ?? 0),
    attempt.runner,
    attempt.reason ?? '',
  ];
}

/** Describes the peak of an attempt beside its request, as in `600MiB of 1GiB`. */
function describeMemory(job: JobView, attempt: AttemptView): string {
  const { usage } = attempt;
  const peak = sizeOrBlank(Math.max(usage?.memoryPeakBytes ?? 0, usage?.maxRssBytes ?? 0));
  const requested = sizeOrBlank(requestedMemoryOf(job, attempt));
  return peak === '' || requested === '' ? peak : `${peak} of ${requested}`;
}

function sizeOrBlank(bytes: number): string {
  return bytes === 0 ? '' : formatSize(bytes);
}

function inputsOf(inputs: JobView['spec']['inputs']): string | null {
  if (inputs === undefined) return null;
  const { rootDigest, subtree, outputsOf: jobs = [], folders = [] } = inputs;
  const parts = [
    ...(rootDigest === undefined ? [] : [subtree ? `${subtree.path} of ${rootDigest} in ${subtree.at}` : rootDigest]),
    ...jobs.map(({ job, at }) => `outputs of ${job}${at === undefined ? '' : ` in ${at}`}`),
    ...folders.map((folder) => `folder ${folder}`),
  ];
  return parts.length === 0 ? null : parts.join(', ');
}

/** Describes the outputs of the last attempt, or the patterns of the spec if there are none. */
function outputsOf({ id, spec, attempts }: JobView): string | null {
  const kept = attempts.at(-1)?.outputs ?? null;
  if (kept === null) return spec.outputs === undefined ? null : spec.outputs.join(', ');
  if (kept.lost) return 'lost: they were not in the restored backup';
  return `${formatCount(kept.entries, 'entry', 'entries')}, ${formatSize(kept.bytes)} (quorate get ${id})`;
}
