import type { RunnerView } from '../../../../src/api/views/views.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatSize } from '../../../client/format.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { table } from '../../terminal/table.ts';

const HEADING = ['ID', 'STATE', 'JOBS', 'CPU FREE', 'MEMORY FREE', 'LOAD', 'LABELS'];
const OPTIONAL = ['LABELS', 'LOAD', 'MEMORY FREE', 'CPU FREE'];

export async function runners(
  context: CommandContext,
  _operands: readonly [],
  options: ConnectionOptions,
): Promise<number> {
  const found = await connect(context, options).runners.list();
  if (options.json === true) for (const runner of found) await context.stdout.json(runner);
  else await context.stdout.line(table(HEADING, found.map(rowOf), context.stdout.columns, OPTIONAL));
  return EXIT.done;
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
    Object.entries(labels)
      .map(([name, value]) => `${name}=${value}`)
      .join(' '),
  ];
}
