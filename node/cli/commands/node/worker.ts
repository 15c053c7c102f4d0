import { flushCompileCache } from 'node:module';
import { inWords } from '../../../../src/api/wording/format.ts';
import { shortId } from '../../../../src/base/object-names.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { unencryptedToken } from '../../../../src/client/http/unencrypted-token.ts';
import { FAIL_IF_INTERRUPTED_VARIABLE } from '../../../../src/pools/machine.ts';
import { resetUmask } from '../../../platform/fs/umask.ts';
import { logOutput } from '../../../platform/log-output.ts';
import { countBuffersWithHeap, returnMemoryWhenIdle } from '../../../platform/threads/idle-memory.ts';
import { createLogger } from '../../../server/observability/logger.ts';
import type { Action } from '../../flags/define-command.ts';
import { hideCollectorVariables, hideVariable } from '../../flags/hide-tokens.ts';
import { interruptExitCode } from '../../terminal/interrupt.ts';
import { EXIT } from '../../terminal/result.ts';
import { textLog } from './log-text.ts';
import type { WORKER } from './node-commands.ts';
import { workerConfig } from './worker-config.ts';

/** Runs a worker until it ends or a signal stops it. A second signal ends the process at once. */
export const worker: Action<typeof WORKER> = async (context, _, options) => {
  const config = await workerConfig(context, options);
  hideVariable('QUORATE_TOKEN');
  hideCollectorVariables();
  resetUmask();
  const stopping = new AbortController();
  const stopListening = context.onSignal((signal) => {
    if (stopping.signal.aborted) process.exit(interruptExitCode(signal));
    stopping.abort();
  });
  try {
    const stderr = logOutput();
    const logger = createLogger(config.logLevel, context.stderr.isTerminal ? textLog(stderr) : stderr);
    const detail = unencryptedToken({ urls: config.urls, token: '' });
    if (detail !== null) logger.warn({ detail }, 'the credential and the secrets of jobs are not encrypted');
    const { runWorker } = await import('../../../worker/remote/start-worker.ts');
    returnMemoryWhenIdle();
    const ready = async ({ id, runnerPid }: { readonly id: string; readonly runnerPid: number }): Promise<void> => {
      flushCompileCache();
      countBuffersWithHeap();
      const { dataDir, name } = config;
      const value = { workerId: id, name, dataDir, pids: { worker: process.pid, runner: runnerPid } };
      const shown = context.stdout.isTerminal ? shortId(id) : id;
      await context.print({ value, text: `The worker ${shown} is up\n  data  ${dataDir}` });
    };
    const reason = await runWorker({ layers: context.program.layers, logger, signal: stopping.signal, ready }, config);
    logger.info({ reason }, 'the worker has ended');
    if (context.stderr.isTerminal && !logger.isLevelEnabled('info'))
      stderr.write(`The worker has ended: ${inWords(reason)}\n`);
    const fails = reason === 'interrupted' && context.env[FAIL_IF_INTERRUPTED_VARIABLE] === 'true';
    return fails ? interruptExitCode('SIGTERM') : EXIT.done;
  } catch (error) {
    if (!(error instanceof Fault) || error.code !== 'peerUnreachable') throw error;
    const { printReport } = await import('../../terminal/report-error.ts');
    const next = 'check --url, --ca and the proxy variables';
    const report = { exitCode: EXIT.unreachable, what: error.message, code: error.code, next };
    return await printReport(context.stderr, report, context.format);
  } finally {
    stopListening();
  }
};
