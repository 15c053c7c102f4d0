import type { RunnerView } from '../../../../src/api/views/views.ts';
import { formatCount, formatSize } from '../../../client/format.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { formatLabels } from '../../terminal/format-values.ts';
import { listResult } from '../../terminal/list-result.ts';
import type { Result } from '../../terminal/result.ts';
import type { DRAIN, RUNNERS, UNDRAIN } from './cluster-commands.ts';

const HEADING = ['ID', 'STATE', 'JOBS', 'CPU FREE', 'MEMORY FREE', 'LOAD', 'LABELS'];
const OPTIONAL = ['LABELS', 'LOAD', 'MEMORY FREE', 'CPU FREE'];

export const runners: Action<typeof RUNNERS> = async (context, _, options) =>
  listResult(await connect(context, options).runners.list(), { heading: HEADING, rowOf, optional: OPTIONAL });

export const drain: Action<typeof DRAIN> = async (context, { id }, options) =>
  runnerResult(await connect(context, options).runners.drain(id));

export const undrain: Action<typeof UNDRAIN> = async (context, { id }, options) =>
  runnerResult(await connect(context, options).runners.undrain(id));

function runnerResult(runner: RunnerView): Result {
  return { value: runner, text: `${runner.id} ${runner.state}, ${formatCount(runner.running.length, 'job')} running` };
}

function rowOf({ id, state, paused, running, free, total, load, labels, hosted }: RunnerView): readonly string[] {
  const isCounted = hosted?.resources !== 'uncounted';
  return [
    hosted === undefined ? id : `${id} (${hosted.name})`,
    state === 'ready' && paused !== undefined ? `paused: ${paused.reason}` : state,
    String(running.length),
    isCounted ? `${free.cpu} of ${total.cpu}` : '',
    isCounted ? `${formatSize(free.memory)} of ${formatSize(total.memory)}` : '',
    load === null ? '' : load.load1.toFixed(2),
    formatLabels(labels),
  ];
}
