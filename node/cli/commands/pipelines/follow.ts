import { EXIT } from '../../../client/exit-codes.ts';
import { plain } from '../../../client/plain-text.ts';
import { followPipeline, hasPassed } from '../../../pipelines/follow-pipeline.ts';
import { saveArtifacts } from '../../../pipelines/results/save-artifacts.ts';
import type { ActivePipeline } from '../../../pipelines/run/job-starter.ts';
import type { PipelineEvent } from '../../../pipelines/run/pipeline-event.ts';
import type { PipelineState } from '../../../pipelines/run/pipeline-state.ts';
import type { ConnectionOptions, QuietOption } from '../../flags/options.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { LiveOutput } from './live-output.ts';
import { printResult } from './print-result.ts';

export interface FollowOptions extends ConnectionOptions, QuietOption {
  readonly artifacts?: string;
}

/**
 * Runs a pipeline in the foreground: shows its output, and cancels it on an interrupt.
 * @param required the jobs that the user named: the exit code is 0 only if they succeed
 */
export function follow(
  context: CommandContext,
  pipeline: ActivePipeline,
  required: readonly string[],
  options: FollowOptions,
): Promise<number> {
  const { run } = pipeline;
  const { id, name } = run.group;
  const work = async (signal: AbortSignal): Promise<number> => {
    printNotice(context, options, `pipeline ${id}: ${name ?? ''}`);
    const state = await showOutput(context, pipeline, signal, options).catch((error: unknown) => {
      printNotice(context, options, `no more jobs will start until you run: quorate pipeline resume ${id}`);
      throw error;
    });
    await printResult(context, run, options);
    if (options.artifacts !== undefined) await saveArtifacts(run.client, state, options.artifacts);
    return hasPassed(pipeline, state, required) ? EXIT.done : EXIT.failed;
  };
  return untilInterrupted(context, work, async (exitCode) => exitCode);
}

/** Prints the events that are messages for the user. */
export function printEvent(context: CommandContext, options: FollowOptions, event: PipelineEvent): void {
  if (event.kind !== 'state') printNotice(context, options, describeEvent(event));
}

async function showOutput(
  context: CommandContext,
  pipeline: ActivePipeline,
  signal: AbortSignal,
  options: FollowOptions,
): Promise<PipelineState> {
  if (options.json) return followPipeline(pipeline, { signal, onEvent: () => undefined });
  const { run } = pipeline;
  using output = new LiveOutput(run.client, context.stdout, {
    logs: options.quiet ? 'failed' : 'all',
    before: run.state(),
  });
  const state = await followPipeline(pipeline, {
    signal,
    onEvent: (event) => (event.kind === 'state' ? output.show(event.state) : printEvent(context, options, event)),
  });
  await output.flush();
  await context.stdout.line('');
  return state;
}

function describeEvent(event: Exclude<PipelineEvent, { readonly kind: 'state' }>): string {
  switch (event.kind) {
    case 'superseded':
      return `interrupted the earlier pipeline ${event.pipeline}`;
    case 'supersedeFailed':
      return event.pipeline === null
        ? `cannot list earlier pipelines: ${event.reason}`
        : `cannot interrupt the earlier pipeline ${event.pipeline}: ${event.reason}`;
    case 'cancelling':
      return 'cancelling the pipeline; press Ctrl-C again to exit immediately';
  }
}

/** A failure of the stream is reported when it is flushed. */
function printNotice({ stderr }: CommandContext, { json }: FollowOptions, text: string): void {
  if (!json) stderr.line(`quorate: ${plain(text)}`).catch(() => undefined);
}
