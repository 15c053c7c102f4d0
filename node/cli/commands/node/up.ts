import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import type { NodeConfig } from '../../../server/config/config.ts';
import { defaultDataDir } from '../../../server/config/index.ts';
import type { RunningNode } from '../../../server/node.ts';
import type { Action } from '../../flags/define-command.ts';
import type { DEV, UP } from './node-commands.ts';
import { loadNodeConfigFromFlags, runNode, tokenFiles } from './run-node.ts';

/** The command that the user types to run this program. The TypeScript sources run only in a checkout. */
const COMMAND = import.meta.filename.endsWith('.ts') ? 'scripts/quorate' : 'quorate';

export const up: Action<typeof UP> = async (context, _, options) => {
  const config = await loadNodeConfigFromFlags(context, options, {
    mode: 'up',
    defaultDataDir: defaultDataDir(context.env),
  });
  return runNode(context, config, (node) =>
    node.created === null ? welcomeMember(node, config) : welcomeFirstNode(node, config),
  );
};

function welcomeMember(node: RunningNode, config: NodeConfig): string {
  return `Quorate is up: node ${node.nodeId} of cluster ${node.clusterId}
  API   ${node.http}
  data  ${config.dataDir}; a restart needs only --data

Open the console: ${node.http}/ui/

Submit a job, with a token of the cluster in QUORATE_TOKEN:
  QUORATE_URL=${node.http} quorate run -- echo hi`;
}

function welcomeFirstNode(node: RunningNode, config: NodeConfig): string {
  const { adminTokenFile, joinTokenFile } = tokenFiles(config);
  const shown = config.firstTokens === 'values' ? node.created : null;
  return `Quorate is up: the first node of a new cluster, ${node.clusterId}
  API   ${node.http}
  data  ${config.dataDir}; a restart needs only --data

Open the console: ${node.http}/ui/

The admin token has all permissions. It is ${shown === null ? '' : 'shown only this once, and is '}stored in ${adminTokenFile}:
  export QUORATE_URL=${node.http}
  export QUORATE_TOKEN=${shown?.adminToken ?? `$(cat ${quote(adminTokenFile)})`}
  quorate run -- echo hi

On the next machine, within a day${shown === null ? `, with a copy of ${joinTokenFile}` : ''}:
  quorate up --join ${shown?.joinToken ?? '@join.token'}${loopbackWarning(node)}`;
}

/**
 * Returns a warning if the node listens only on loopback. The join token carries this node's addresses, so the next
 * machine would connect to itself.
 */
function loopbackWarning(node: RunningNode): string {
  if (!/^(127\.|localhost|\[?::1)/.test(node.p2p)) return '';
  return `
This works only on this machine, because the node listens on ${node.p2p}. For other machines, restart it with its other settings and --p2p ADDRESS:8751.`;
}

export const dev: Action<typeof DEV> = async (context, _, options) => {
  const temporary = join(tmpdir(), 'quorate-dev-');
  const config = await loadNodeConfigFromFlags(context, options, { mode: 'dev', defaultDataDir: temporary });
  if (config.dataDir !== temporary) {
    return runNode(context, config, (node) => welcomeDeveloper(node, `its data is kept in ${config.dataDir}`));
  }
  const dataDir = await mkdtemp(temporary);
  try {
    const removed = 'its data is removed on exit (keep it with --data DIR)';
    return await runNode(context, { ...config, dataDir }, (node) => welcomeDeveloper(node, removed));
  } finally {
    const { removeFolder } = await import('../../../worker/images/own-user-namespace.ts');
    await removeFolder(dataDir);
  }
};

function welcomeDeveloper(node: RunningNode, data: string): string {
  const prefix = node.http === 'http://127.0.0.1:8750' ? '' : `QUORATE_URL=${node.http} `;
  return `Quorate is up: a single-node cluster at ${node.http}, no token needed; ${data}.

Open the console: ${node.http}/ui/

Try it in another terminal:
  curl -d '{"command":["echo","hi"]}' ${node.http}/v1/jobs
  ${prefix}${COMMAND} run -- echo hi

Ctrl-C stops the node and its jobs.`;
}
