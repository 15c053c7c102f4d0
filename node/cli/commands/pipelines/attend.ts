import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import type { ConnectionOptions, QuietOption } from '../../flags/options.ts';
import { retryRequest } from '../../../client/retry-request.ts';
import { plain } from '../../../client/plain-text.ts';
import { LiveOutput } from './live-output.ts';
import { printResult } from './print-result.ts';
import { drive } from '../../../pipelines/run/drive.ts';
import type { JobStarter } from '../../../pipelines/run/job-starter.ts';
import { allJobs, isNamed, type PipelineState } from '../../../pipelines/run/pipeline-state.ts';
import type { StoredRun } from '../../../pipelines/run/stored-run.ts';
import { saveArtifacts } from '../../../pipelines/results/save-artifacts.ts';

export interface AttendOptions extends ConnectionOptions, QuietOption {
  readonly artifacts?: string;
}

/**
 * Runs a pipeline in the foreground: shows its output, and cancels it on an interrupt.
 * @param options `required` names the jobs that the user has asked for: the exit code is 0 only if they succeed
 */
export function attend(
  context: CommandContext,
  run: StoredRun,
  starter: JobStarter,
  options: AttendOptions & { readonly required: readonly string[] },
): Promise<number> {
  const { id, name } = run.group;
  const say = async (text: string): Promise<void> =>
    options.json ? undefined : context.stderr.line(`quorate: ${text}`);
  const cancel = async (): Promise<void> => {
    await Promise.all([retryRequest(() => run.end('cancel')), say('cancelling the pipeline; again to leave at once')]);
  };
  const work = async (signal: AbortSignal): Promise<number> => {
    const cancelling = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => void cancel().catch(cancelling.reject));
    await say(`pipeline ${id}: ${plain(name ?? '')}`);
    const state = await Promise.race([follow(context, run, starter, options), cancelling.promise]).catch(
      async (error: unknown) => {
        await say(`no further jobs start until: quorate pipeline resume ${id}`);
        throw error;
      },
    );
    await printResult(context, run, options);
    if (options.artifacts !== undefined) await saveArtifacts(run.client, state, options.artifacts);
    return hasPassed(state, options.required) && run.group.cancelledBy === null ? EXIT.done : EXIT.failed;
  };
  return untilInterrupted(context, work, async (exitCode) => exitCode);
}

async function follow(
  { stdout }: CommandContext,
  run: StoredRun,
  starter: JobStarter,
  { json, quiet }: AttendOptions,
): Promise<PipelineState> {
  if (json) return drive(run, starter, () => undefined);
  using output = new LiveOutput(run.client, stdout, { logs: quiet ? 'failed' : 'all', before: run.state() });
  const state = await drive(run, starter, (current) => output.show(current));
  await output.flush();
  await stdout.line('');
  return state;
}

/** A pipeline that waits for a person has the status `manual` even if one of its jobs has failed. */
function hasPassed(state: PipelineState, required: readonly string[]): boolean {
  const hasFailed = state.jobs.some(
    ({ status, optional }) => !optional && (status === 'failed' || status === 'canceled'),
  );
  return (
    !hasFailed &&
    allJobs(state).every((job) => job.status === 'success' || !required.some((name) => isNamed(job, name)))
  );
}
