import type { Logger } from 'pino';
import { backupDuty } from '../../../backups/schedule/backup-duty.ts';
import type { NodeConfig } from '../../../server/config/config.ts';
import { type NodeProgram, type RunningNode, startNode } from '../../../server/node.ts';
import type { Program } from '../../terminal/command-context.ts';

/**
 * Starts a node with the layers and threads of this program.
 * @throws what `startNode` throws
 */
export async function startNodeWithLayers(
  { layers, blobThread, backupThread }: Program,
  config: NodeConfig,
  logger: Logger,
  signal: AbortSignal,
): Promise<RunningNode> {
  const backups: NodeProgram['backups'] = (context, url) => backupDuty({ ...context, url }, backupThread);
  return await startNode(config, logger, { layers, blobThread, backups }, signal);
}
