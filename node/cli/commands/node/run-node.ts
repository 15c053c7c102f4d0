import { Rejection } from '../../../../src/base/errors.ts';
import { logOutput } from '../../../platform/log-output.ts';
import type { NodeConfig } from '../../../server/config/config.ts';
import { type ConfigRequest, loadNodeConfig } from '../../../server/config/load-config.ts';
import type { RawSettings } from '../../../server/config/settings.ts';
import { splitLabels } from '../../../server/config/sources.ts';
import type { RunningNode } from '../../../server/node.ts';
import { createLogger } from '../../../server/observability/logger.ts';
import type { CommandContext, StopSignal } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { exitCodeOfSignal } from '../../../client/job-exit.ts';
import { textLog } from './log-text.ts';
import type { NodeOptions } from '../../flags/node-options.ts';
import { UsageError } from '../../../client/usage-error.ts';

/** @throws UsageError when a flag, a variable or the file is wrong */
export async function configFor(
  context: CommandContext,
  options: NodeOptions,
  defaults: Pick<ConfigRequest, 'mode' | 'defaultDataDir'>,
): Promise<NodeConfig> {
  // On a terminal, this command itself prints what matters.
  const defaultLogLevel = context.stderr.isTerminal ? 'warn' : 'info';
  try {
    const { config: file, json: _, ...flags } = options;
    return await loadNodeConfig({ ...defaults, flags: toSettings(flags), file, env: context.env, defaultLogLevel });
  } catch (error) {
    if (error instanceof Rejection) throw new UsageError(error.message, `quorate ${defaults.mode} --help`, error.code);
    throw error;
  }
}

function toSettings(options: Omit<NodeOptions, 'config' | 'json'>): RawSettings {
  const { label, resource, device, allowHost, allowOrigin, ...same } = options;
  return {
    ...same,
    ...(label === undefined ? {} : { labels: splitLabels(label, '--label') }),
    ...(resource === undefined ? {} : { resources: splitLabels(resource, '--resource') }),
    ...(device === undefined ? {} : { devices: device }),
    ...(allowHost === undefined ? {} : { allowHosts: allowHost }),
    ...(allowOrigin === undefined ? {} : { allowOrigins: allowOrigin }),
  };
}

/**
 * Starts a node and keeps it until a signal stops it or it stops by itself. A second signal ends the process at once,
 * also while it starts.
 * @throws what `startNode` throws, or the error for which the node stopped by itself
 */
export async function runNode(
  context: CommandContext,
  config: NodeConfig,
  { json, welcome }: { readonly json: true | undefined; readonly welcome: (node: RunningNode) => string },
): Promise<void> {
  const stopping = Promise.withResolvers<StopSignal>();
  let signals = 0;
  const stopListening = context.onSignal((signal) => {
    signals += 1;
    if (signals > 1) process.exit(exitCodeOfSignal(signal) ?? EXIT.failed);
    stopping.resolve(signal);
  });
  try {
    const stderr = logOutput();
    const logger = createLogger(config.logLevel, context.stderr.isTerminal ? textLog(stderr) : stderr);
    const { startNode } = await import('../../../server/node.ts');
    const node = await startNode(config, logger);
    if (json === true) await context.stdout.json(upView(node, config));
    else await context.stdout.line(welcome(node));
    const signal = await Promise.race([stopping.promise, node.stopped.then(() => null)]);
    if (signal === null) return;
    logger.info({ signal, onStop: config.onStop }, 'stopping');
    if (context.stderr.isTerminal) await context.stderr.line('quorate: stopping; once more ends it at once');
    await node.stop(config.onStop);
  } finally {
    stopListening();
  }
}

/** What --json prints. Only the start that creates the cluster prints the tokens. */
function upView({ nodeId, clusterId, http, p2p, created }: RunningNode, { dataDir }: NodeConfig): object {
  return { nodeId, clusterId, http, p2p, dataDir, ...created };
}
