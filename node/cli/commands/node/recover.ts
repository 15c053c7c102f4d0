import { resolve } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { defaultDataDir } from '../../../server/config/index.ts';
import { differenceText, openSurvivor, type Survivor } from '../../../server/recovery/index.ts';
import type { Action } from '../../flags/define-command.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { formatFields, table } from '../../terminal/table.ts';
import type { RECOVER } from './node-commands.ts';

export const recover: Action<typeof RECOVER> = async (context, _, options) => {
  const dataDir = resolveDataDir(context, options);
  const survivor = await openSurvivor(dataDir);
  try {
    const { recover: perform, close: _close, ...found } = survivor;
    await context.print({ text: (columns) => describeSurvivor(found, dataDir, columns) });
    if (options.yes !== true) {
      await context.print({ value: { ...found, recoveredAs: null } });
      throw new UsageError('nothing was changed yet', 'if all missing voters are permanently lost, add --yes');
    }
    if (found.wrongState !== null && options.acceptWrongState !== true) {
      throw new UsageError(
        `nothing was changed: the state in ${dataDir} ${differenceText(found.wrongState)}`,
        'recover from the data folder of another member; if none is left, add --accept-wrong-state',
        'stateDiffers',
      );
    }
    const recoveredAs = await perform();
    const paragraphs = [describeRecovered(recoveredAs, dataDir), ...describeBucket(found)];
    return { value: { ...found, recoveredAs }, text: `\n${paragraphs.join('\n\n')}` };
  } finally {
    await survivor.close();
  }
};

/** Returns the absolute path of the data folder, from `--data`, QUORATE_DATA or the default. */
export function resolveDataDir({ env }: CommandContext, { data }: { readonly data?: string }): string {
  return resolve(data ?? (env['QUORATE_DATA'] || defaultDataDir(env)));
}

function describeSurvivor(survivor: Survivor, dataDir: string, columns: number | null): string {
  const { nodeId, clusterId, lastIndex, lastTerm, commitIndex, members, wrongState } = survivor;
  const head = formatFields([
    ['data', dataDir],
    ['cluster', clusterId],
    ['last entry', `${lastIndex} of term ${lastTerm}; known to be committed: ${commitIndex}`],
    ...(wrongState === null ? [] : [['state', `WRONG: it ${differenceText(wrongState)}`] as const]),
  ]);
  const rows = members.map(({ id, role, http }) => [id, role, id === nodeId ? 'kept' : 'excluded', http ?? '']);
  return `${head}

${table(['MEMBER', 'ROLE', '', 'HTTP'], rows, columns)}

Changes acknowledged after entry ${lastIndex} are lost. If another data folder remains, inspect it too, and recover
from the one whose last entry has the higher term, then the higher index. Attempts on the excluded machines are lost,
and their jobs are retried according to their retry policy.`;
}

function describeBucket({ bucket }: Pick<Survivor, 'bucket'>): readonly string[] {
  if (bucket === null) return [];
  return [
    `The cluster only reads its bucket, so new content stays on the disks. Once the old cluster cannot return, run:

  quorate storage set ${quote(bucket)}`,
  ];
}

function describeRecovered(clusterId: string, dataDir: string): string {
  return `Recovered as cluster ${clusterId}, with this node as its only voter. All tokens except join tokens remain valid.

  to start it:       quorate up --data ${dataDir}
  to add more nodes: quorate token create --join

A former member joins as a new node, after \`quorate rejoin --join TOKEN\` on its machine.`;
}
