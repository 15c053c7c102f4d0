import { LIMITS } from '../../../src/base/limits.ts';
import { ApiError, isClientError } from '../../../src/client/http/client-error.ts';
import { unprivilegedWarning, withPrivilegedDaemons } from '../rules/job/docker-service.ts';
import type { ConfigProblem } from '../pipelines/config/problem.ts';
import { isDaemonWarning } from '../pipelines/plan/daemon-warnings.ts';
import { type ActionContext, connect } from '../../../node/cli/index.ts';
import type { CheckOptions, PipelineRunOptions } from './read-settings.ts';

type Options = CheckOptions & Pick<PipelineRunOptions, 'queue' | 'constraint'>;

/**
 * Asks the cluster whether it would grant privileges to each Docker daemon that has a warning. The warning is dropped
 * if so, and replaced by the cluster's reason if not. It stays unchanged if the cluster does not answer.
 */
export async function checkDaemons(
  context: ActionContext,
  options: Options,
  warnings: readonly ConfigProblem[],
): Promise<ConfigProblem[]> {
  const { project, queue, constraint = [] } = options;
  const signal = AbortSignal.timeout(LIMITS.pipelineSettingsWaitMs);
  const remaining = warnings.filter((warning) => !isDaemonWarning(warning));
  for (const { daemon: image, ...warning } of warnings.filter(isDaemonWarning)) {
    const placement = { project, queue, constraints: [...constraint], resources: { cpu: 0 } };
    const body = withPrivilegedDaemons({ ...placement, command: [], image, services: [{ image }] });
    try {
      if (options.settings === false) remaining.push(warning);
      else await connect(context, options, { unreachableMs: 0 }).call('POST /v1/capacity', { body, signal });
    } catch (error) {
      if (!isClientError(error) && !signal.aborted) throw error;
      const isRefused =
        error instanceof ApiError && (error.code === 'infeasible' || error.problem.field === 'services');
      remaining.push(isRefused ? { ...warning, message: unprivilegedWarning(image, error.message) } : warning);
    }
  }
  return remaining;
}
