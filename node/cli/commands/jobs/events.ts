import {
  DEFAULT_EVENT_KINDS,
  type EventGap,
  type EventView,
  type JobEventView,
} from '../../../../src/api/views/event-view.ts';
import type { EventOptions } from '../../../../src/client/streams/follow-events.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { withResolvedIds } from '../../flags/resolve-id.ts';
import { wantedLabelsOf } from '../../flags/spec-from-flags.ts';
import { formatCounts } from '../../terminal/format-values.ts';
import { plain } from '../../terminal/plain-text.ts';
import { printStream } from '../../terminal/print-stream.ts';
import type { EVENTS } from './job-commands.ts';

const KIND_WIDTH = Math.max(...DEFAULT_EVENT_KINDS.map((kind) => kind.length));

export const events: Action<typeof EVENTS> = async (context, _, options) => {
  const client = connect(context, options);
  const query = await withResolvedIds(client, queryOf(options));
  return printStream(
    context,
    (signal) => client.events.follow({ ...query, signal }),
    (item) =>
      item.kind === 'event'
        ? { value: item.event, text: () => lineOf(item.event) }
        : {
            value: { kind: 'gap', ...item.gap },
            note: describeGap(item.gap),
          },
  );
};

function queryOf(options: OptionsOf<typeof EVENTS>): EventOptions {
  const { kind: kinds, state: states, label, job, project, queue, group, parent, after } = options;
  return omitUndefined({ kinds, states, labels: wantedLabelsOf(label), job, project, queue, group, parent, after });
}

function describeGap({ after, resumed }: EventGap): string {
  return Number.parseInt(after, 10) > Number.parseInt(resumed, 10)
    ? `${after} is from another cluster, or from before a restore; continuing after ${resumed}`
    : `events after ${after} up to ${resumed} are no longer available`;
}

function lineOf(event: EventView): string {
  return plain(`${event.at}  ${event.kind.padEnd(KIND_WIDTH)}  ${event.subject}  ${describeEvent(event)}`);
}

function describeEvent(event: EventView): string {
  switch (event.kind) {
    case 'job':
      return event.job === null ? 'was purged' : describeJob(event.job);
    case 'group':
      return event.group === null ? 'was purged' : `${event.group.state} ${formatCounts(event.group.counts)}`;
    case 'pipeline':
      return event.pipeline === null
        ? 'was purged'
        : [event.pipeline.status, event.pipeline.problem ?? []].flat().join(': ');
    case 'queue':
      return event.queue === null ? 'has the default settings' : `weight ${event.queue.weight}${pausedOf(event.queue)}`;
    case 'runner':
      return event.runner === null ? 'was removed' : event.runner.state;
    case 'testRun':
      return event.testRun === null ? 'was purged' : `${event.testRun.state} ${event.testRun.suite}`;
    case 'pool':
      return event.pool === null
        ? 'was removed'
        : [event.pool.state, event.pool.problem?.message ?? []].flat().join(': ');
    case 'machine':
      return event.machine === null
        ? 'was removed'
        : [event.machine.state, event.machine.message ?? []].flat().join(': ');
    case 'member':
      return event.member === null ? 'was removed' : `${event.member.http ?? 'no HTTP'} ${event.member.version}`;
  }
}

function describeJob({ state, before, attempt, runner, exitCode, signal, reason, name }: JobEventView): string {
  const parts = [before === null || before === state ? state : `${before} → ${state}`];
  if (attempt > 0) parts.push(`attempt ${attempt}`);
  if (state === 'assigned' && runner !== null) parts.push(`on ${runner}`);
  if (exitCode !== null && exitCode !== 0) parts.push(`exit code ${exitCode}`);
  if (signal !== null) parts.push(signal);
  if (reason !== null) parts.push(reason);
  if (name !== null) parts.push(`(${name})`);
  return parts.join(', ');
}

function pausedOf({ paused }: { readonly paused: boolean }): string {
  return paused ? ', paused' : '';
}
