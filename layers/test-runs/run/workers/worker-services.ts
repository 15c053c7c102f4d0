import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import { logLines } from '../../../../node/client/log-lines.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { WorkerLost } from './workspace.ts';

/** How long to wait for the end of a job, whose log is complete only when the cluster has recorded that end. */
const END_MS = 2000;
const SHOWN_LINES = 20;
/** The variables that services do not get. With the workers' values, they would not find their programs or settings. */
const OWN_VARIABLES: ReadonlySet<string> = new Set(['PATH', 'HOME']);

/**
 * Adds the services of `--service` to those that workers inherit from their job. As in a pipeline, the services get the
 * variables that the user has set for the tests.
 * @param spec its `env` lacks the secrets of an enclosing job, which no spec may contain
 * @throws UsageError
 */
export function servicesOfWorkers(
  spec: Pick<JobSpec, 'image' | 'services' | 'env'>,
  { services = [], env: chosen = {} }: Pick<WorkerSettings, 'services' | 'env'>,
): Pick<JobSpec, 'services'> {
  if (services.length === 0) return {};
  if (spec.image === undefined)
    throw new UsageError(
      '--service needs --image, because services run only beside containers',
      'add an image for the tests, such as --image python:3.15',
    );
  const isShared = ([name]: readonly [string, string]): boolean => name in chosen && !OWN_VARIABLES.has(name);
  const env = Object.fromEntries(Object.entries(spec.env ?? {}).filter(isShared));
  return { services: [...(spec.services ?? []), ...services.map((image) => ({ image, env }))] };
}

/** Throws the error of a worker that did not start, with the end of its job's log, where a failed service says why. */
export async function throwWithLog(
  { jobs }: QuorateClient,
  id: string,
  error: unknown,
  signal: AbortSignal,
): Promise<never> {
  if (!(error instanceof WorkerLost) || error.next === 'endRun') throw error;
  const lines = await jobs
    .wait(id, { timeoutMs: END_MS, signal })
    .then(() => Array.fromAsync(logLines(jobs.logs(id, { tail: SHOWN_LINES, signal }))))
    .catch((failure: unknown) => {
      if (isClientError(failure)) return [];
      throw failure;
    });
  throw new WorkerLost([error.message, ...lines.flat()].join('\n'), error.next);
}
