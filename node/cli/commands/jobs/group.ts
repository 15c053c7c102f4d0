import type { GroupView } from '../../../../src/api/views/views.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { JOB_STATES } from '../../../../src/jobs/job.ts';
import { awaitedGroup } from '../../../client/watch-waits.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { omitUndefined, readDurationFlag } from '../../flags/flag-values.ts';
import { resolveGroupId } from '../../flags/resolve-id.ts';
import { labelsOf } from '../../flags/spec-from-flags.ts';
import { printConsoleLink } from '../../terminal/console-link.ts';
import { formatCounts } from '../../terminal/format-values.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { ProgressMeter } from '../../terminal/progress-meter.ts';
import { printReport } from '../../terminal/report-error.ts';
import { reportWaits } from '../../terminal/report-waits.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { formatFields, pageResult } from '../../terminal/table.ts';
import type { GROUP } from './job-commands.ts';

export const group: Action<typeof GROUP> = {
  async create(context, _, { name, project, label, maxRunning, failFast, ...options }) {
    const client = connect(context, options);
    const request = omitUndefined({ name, project, labels: labelsOf(label), maxRunning, failFast });
    const created = await client.groups.create(request);
    printConsoleLink(context, client, `groups/${created.id}`);
    return { value: created, text: created.id };
  },
  async list(context, _, { limit, ...options }) {
    return pageResult(await connect(context, options).groups.list({ limit }), {
      heading: LIST_HEADING,
      rowOf: groupRow,
    });
  },
  show: (context, { id }, options) => callOnGroup(connect(context, options), 'get', id),
  close: (context, { id }, options) => callOnGroup(connect(context, options), 'close', id),
  cancel: (context, { id }, options) => callOnGroup(connect(context, options), 'cancel', id),
  async wait(context, { id: text }, { close, quiet, timeout, ...options }) {
    const client = connect(context, options);
    const id = await resolveGroupId(client, text);
    const endsAt = timeout === undefined ? Infinity : performance.now() + readDurationFlag('--timeout', timeout);
    const next = `quorate group wait ${id}, quorate group cancel ${id}`;
    const report = (what: string, code: string, exitCode: number): Promise<number> =>
      printReport(context.stderr, { what, code, next, exitCode }, context.format);
    const work = async (signal: AbortSignal): Promise<number> => {
      const first = await client.groups[close ? 'close' : 'get'](id, { signal });
      const last = await waitForGroup(context, client, first, { quiet, endsAt, signal });
      await context.print(groupResult(last));
      if (last.state === 'finished') return last.counts.succeeded === totalOf(last) ? EXIT.done : EXIT.failed;
      const why = last.state === 'open' ? 'it is still open: quorate group close' : 'some of its jobs have not ended';
      return report(`group ${id} has not finished yet; ${why}`, 'timedOut', EXIT.failed);
    };
    return untilInterrupted(context, work, (exitCode) =>
      report(`stopped waiting for group ${id}, whose jobs continue`, 'interrupted', exitCode),
    );
  },
};

async function callOnGroup(client: QuorateClient, method: 'get' | 'close' | 'cancel', text: string): Promise<Result> {
  return groupResult(await client.groups[method](await resolveGroupId(client, text)));
}

function groupResult(view: GroupView): Result {
  return { value: view, text: () => describeGroup(view) };
}

/** How often the progress is updated. */
const POLL_MS = 1_000;

interface WaitOptions {
  readonly quiet: true | undefined;
  /** When to stop waiting, on the clock of `performance.now`. */
  readonly endsAt: number;
  readonly signal: AbortSignal;
}

async function waitForGroup(
  context: ActionContext,
  client: QuorateClient,
  first: GroupView,
  { quiet, endsAt, signal }: WaitOptions,
): Promise<GroupView> {
  using progress = new ProgressMeter(context, { what: 'ended', total: null, quiet });
  using _ = reportWaits(context, client, awaitedGroup(client, first.id), progress);
  let view = first;
  while (view.state !== 'finished' && performance.now() < endsAt) {
    const { counts } = view;
    const total = totalOf(view);
    const unfinished = counts.waiting + counts.queued + counts.assigned + counts.running;
    progress.set(total - unfinished, { total, detail: formatCounts(counts) });
    const timeoutMs = Math.min(POLL_MS, Math.max(0, endsAt - performance.now()));
    view = await client.groups.wait(view.id, { timeoutMs, signal });
  }
  return view;
}

function totalOf({ counts }: GroupView): number {
  return JOB_STATES.reduce((sum, state) => sum + counts[state], 0);
}

function describeGroup(view: GroupView): string {
  return formatFields([
    ['group', view.id],
    ['state', view.state],
    ['name', view.name],
    ['project', view.project],
    ['jobs', countsOf(view)],
    ['max running', view.maxRunning === null ? null : String(view.maxRunning)],
    ['lease', view.lease === undefined ? null : `${formatDuration(view.lease.durationMs)}, ${view.lease.state}`],
    ['cancelled', view.cancelledBy === null ? null : `by ${view.cancelledBy}`],
    ['created', `${view.createdAt} by ${view.createdBy}`],
    ['finished', view.finishedAt],
  ]);
}

const LIST_HEADING = ['ID', 'STATE', 'JOBS', 'NAME'];

function groupRow(view: GroupView): readonly string[] {
  return [view.id, view.state, countsOf(view), view.name ?? ''];
}

function countsOf({ counts }: GroupView): string {
  return formatCounts(counts) || '0 jobs';
}
