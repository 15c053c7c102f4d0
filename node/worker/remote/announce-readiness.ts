import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import type { RunnerHost } from '../attempts/runner-host.ts';
import type { RunnerConfig } from '../machine/machine.ts';

const POLL_MS = 100;

export interface ReadinessDependencies {
  readonly host: Pick<RunnerHost, 'pid' | 'obstacle' | 'isProbing' | 'whyMissing'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly ready: (runnerPid: number) => Promise<void>;
  /** Aborts when the worker begins to end. */
  readonly signal: AbortSignal;
}

/**
 * Calls `ready` once the machine can run jobs, and warns if it has no sandboxes. `RunnerHost` itself logs why the
 * machine can run no jobs, and what is missing for an isolation that `--isolation` names.
 */
export async function announceReadiness(
  { host, logger, ready, signal }: ReadinessDependencies,
  { namedIsolations }: Pick<RunnerConfig, 'namedIsolations'>,
): Promise<void> {
  async function waitFor<Value>(look: () => Value | null): Promise<Value | null> {
    while (!signal.aborted) {
      const value = look();
      if (value !== null) return value;
      await sleepOrAbort(POLL_MS, { signal });
    }
    return null;
  }

  const pid = await waitFor(() => (host.obstacle === null ? host.pid : null));
  if (pid === null) return;
  await ready(pid);
  if (namedIsolations.length > 0) return;
  await waitFor(() => host.whyMissing('sandbox') ?? (host.pid === null || host.isProbing ? null : 'probed'));
  const reason = host.whyMissing('sandbox');
  if (reason === null) return;
  logger.warn(
    { reason },
    "this worker has no sandboxes, which teams' jobs need; see docs/operations/isolation-setup.md",
  );
}
