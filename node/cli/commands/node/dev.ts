import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RunningNode } from '../../../server/node.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { NodeOptions } from '../../flags/node-options.ts';
import { configFor, runNode } from './run-node.ts';

export async function dev(context: CommandContext, _operands: readonly [], options: NodeOptions): Promise<number> {
  const temporary = join(tmpdir(), 'quorate-dev-');
  const config = await configFor(context, options, { mode: 'dev', defaultDataDir: temporary });
  if (config.dataDir !== temporary) {
    await runNode(context, config, {
      json: options.json,
      welcome: (node) => welcome(node, `its data stays in ${config.dataDir}`),
    });
    return EXIT.done;
  }
  const folder = await mkdtemp(temporary);
  try {
    const removed = 'its data is removed at the end (keep it with --data DIR)';
    await runNode(
      context,
      { ...config, dataDir: folder },
      {
        json: options.json,
        welcome: (node) => welcome(node, removed),
      },
    );
    return EXIT.done;
  } finally {
    const { removeFolder } = await import('../../../worker/images/own-user-namespace.ts');
    await removeFolder(folder);
  }
}

/** The sources are only in a checkout. */
const COMMAND = import.meta.filename.endsWith('.ts') ? 'scripts/quorate' : 'quorate';

function welcome(node: RunningNode, data: string): string {
  const prefix = node.http === 'http://127.0.0.1:8750' ? '' : `QUORATE_URL=${node.http} `;
  return `Quorate is up: a cluster of one at ${node.http}, no token needed; ${data}.

Now type, in another terminal:
  curl -d '{"command":["echo","hi"]}' ${node.http}/v1/jobs
  ${prefix}${COMMAND} run -- echo hi

Ctrl-C ends it and its jobs.`;
}
