import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RunningNode } from '../../../server/node.ts';
import type { Action } from '../../flags/define-command.ts';
import type { DEV } from './node-commands.ts';
import { configFor, runNode } from './run-node.ts';

export const dev: Action<typeof DEV> = async (context, _, options) => {
  const temporary = join(tmpdir(), 'quorate-dev-');
  const config = await configFor(context, options, { mode: 'dev', defaultDataDir: temporary });
  if (config.dataDir !== temporary) {
    return runNode(context, config, (node) => welcome(node, `its data is kept in ${config.dataDir}`));
  }
  const dataDir = await mkdtemp(temporary);
  try {
    const removed = 'its data is removed on exit (keep it with --data DIR)';
    return await runNode(context, { ...config, dataDir }, (node) => welcome(node, removed));
  } finally {
    const { removeFolder } = await import('../../../worker/images/own-user-namespace.ts');
    await removeFolder(dataDir);
  }
};

/** The sources are only in a checkout. */
const COMMAND = import.meta.filename.endsWith('.ts') ? 'scripts/quorate' : 'quorate';

function welcome(node: RunningNode, data: string): string {
  const prefix = node.http === 'http://127.0.0.1:8750' ? '' : `QUORATE_URL=${node.http} `;
  return `Quorate is up: a single-node cluster at ${node.http}, no token needed; ${data}.

Open the console: ${node.http}/ui/

Try it in another terminal:
  curl -d '{"command":["echo","hi"]}' ${node.http}/v1/jobs
  ${prefix}${COMMAND} run -- echo hi

Ctrl-C stops the node and its jobs.`;
}
