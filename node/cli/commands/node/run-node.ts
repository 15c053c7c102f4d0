import { flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { resetUmask } from '../../../platform/fs/umask.ts';
import { logOutput } from '../../../platform/log-output.ts';
import { countBuffersWithHeap, returnMemoryWhenIdle } from '../../../platform/threads/idle-memory.ts';
import type { NodeConfig } from '../../../server/config/config.ts';
import { type NodeConfigRequest, loadNodeConfig, type RawSettings, splitLabels } from '../../../server/config/index.ts';
import type { RunningNode } from '../../../server/node.ts';
import { createLogger } from '../../../server/observability/logger.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { hideCollectorVariables } from '../../flags/hide-tokens.ts';
import type { CommandContext, StopSignal } from '../../terminal/command-context.ts';
import { interruptExitCode } from '../../terminal/interrupt.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';
import { textLog } from './log-text.ts';
import type { NodeFlagValues } from './node-commands.ts';

/**
 * Loads the configuration of a node from the flags, the environment and the configuration file.
 * @throws UsageError if one of them is invalid
 */
export async function loadNodeConfigFromFlags(
  context: CommandContext,
  options: NodeFlagValues,
  defaults: Pick<NodeConfigRequest, 'mode' | 'defaultDataDir'>,
): Promise<NodeConfig> {
  // On a terminal, the command itself prints what matters, so the log shows only warnings and errors.
  const defaultLogLevel = context.stderr.isTerminal ? 'warn' : 'info';
  try {
    const { config: file, json: _, ...flags } = options;
    return await loadNodeConfig({ ...defaults, flags: toSettings(flags), file, env: context.env, defaultLogLevel });
  } catch (error) {
    if (error instanceof Rejection) throw new UsageError(error.message, `quorate ${defaults.mode} --help`, error.code);
    throw error;
  }
}

function toSettings(options: Omit<NodeFlagValues, 'config' | 'json'>): RawSettings {
  const { label, resource, device, allowHost, allowOrigin, ...same } = options;
  return {
    ...same,
    ...omitUndefined({
      labels: label && splitLabels(label, '--label'),
      resources: resource && splitLabels(resource, '--resource'),
      devices: device,
      allowHosts: allowHost,
      allowOrigins: allowOrigin,
    }),
  };
}

/**
 * Runs a node until a signal stops it or it stops by itself. A second signal ends the process at once,
 * even during the start.
 * @throws what `startNode` throws, or the error for which the node stopped by itself
 */
export async function runNode(
  context: ActionContext,
  config: NodeConfig,
  welcome: (node: RunningNode) => string,
): Promise<number> {
  hideCollectorVariables();
  resetUmask();
  const stopping = Promise.withResolvers<StopSignal>();
  const start = new AbortController();
  const stopListening = context.onSignal((signal) => {
    if (start.signal.aborted) process.exit(interruptExitCode(signal));
    start.abort();
    stopping.resolve(signal);
  });
  try {
    const stderr = logOutput();
    const logger = createLogger(config.logLevel, context.stderr.isTerminal ? textLog(stderr) : stderr);
    const { startNodeWithLayers } = await import('./start-node.ts');
    const node = await startNodeWithLayers(context.program, config, logger, start.signal);
    // The compile cache is written now, because Node.js would write it only on exit, and not if the node is killed.
    flushCompileCache();
    countBuffersWithHeap();
    returnMemoryWhenIdle();
    await context.print({ value: upView(node, config), text: welcome(node) });
    const signal = await Promise.race([stopping.promise, node.stopped.then(() => null)]);
    if (signal === null) return EXIT.done;
    logger.info({ signal, onStop: config.onStop }, 'stopping');
    if (context.stderr.isTerminal)
      await context.stderr.line('quorate: stopping; press Ctrl-C again to exit immediately');
    await node.stop(config.onStop);
    return EXIT.done;
  } catch (error) {
    if (start.signal.aborted && error === start.signal.reason) return interruptExitCode(await stopping.promise);
    throw error;
  } finally {
    stopListening();
  }
}

/** Returns what `--json` prints. The tokens or their files are included only when the start creates the cluster. */
function upView({ nodeId, clusterId, http, p2p, created }: RunningNode, config: NodeConfig): object {
  const tokens = created !== null && config.firstTokens === 'files' ? tokenFiles(config) : created;
  return { nodeId, clusterId, http, p2p, dataDir: config.dataDir, ...tokens };
}

export function tokenFiles({ dataDir }: NodeConfig) {
  return { adminTokenFile: join(dataDir, 'admin.token'), joinTokenFile: join(dataDir, 'join.token') };
}
