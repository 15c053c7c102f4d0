import { EXIT } from '../../terminal/exit-codes.ts';
import { plain } from '../../terminal/plain-text.ts';
import { followPipeline, hasPassed } from '../../../pipelines/follow-pipeline.ts';
import { saveArtifacts } from '../../../pipelines/results/save-artifacts.ts';
import type { ActivePipeline } from '../../../pipelines/run/job-starter.ts';
import type { PipelineEvent, PipelineOptions } from '../../../pipelines/run/pipeline-event.ts';
import type { PipelineState } from '../../../pipelines/run/pipeline-state.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import type { ActionContext } from '../../terminal/result.ts';
import { LiveOutput } from './live-output.ts';
import type { ResumeOptions } from './read-settings.ts';
import { runResult, type Warning } from './results.ts';

/**
 * Runs a pipeline in the foreground: shows its output, and cancels it on an interrupt.
 * @param required the jobs that the user named: the exit code is 0 only if they succeed
 * @param before the warnings so far. With --json, the result has them and all later ones
 */
export function follow(
  context: ActionContext,
  pipeline: ActivePipeline,
  required: readonly string[],
  options: ResumeOptions,
  before: readonly Warning[] = [],
): Promise<number> {
  const warnings = [...before];
  const onEvent = eventPrinter(context, warnings);
  const { run } = pipeline;
  const { id, name } = run.group;
  const work = async (signal: AbortSignal): Promise<number> => {
    printNotice(context, `pipeline ${id}: ${name ?? ''}`);
    const state = await showOutput(context, pipeline, { signal, onEvent }, options).catch((error: unknown) => {
      printNotice(context, `no more jobs will start until you run: quorate pipeline resume ${id}`);
      throw error;
    });
    await context.print(await runResult(run, warnings));
    if (options.artifacts !== undefined) await saveArtifacts(run.client, state, options.artifacts);
    return hasPassed(pipeline, state, required) ? EXIT.done : EXIT.failed;
  };
  return untilInterrupted(context, work, async (exitCode) => exitCode);
}

/** Prints the events that are messages for the user, and adds the warnings among them to a list. */
export function eventPrinter(context: ActionContext, warnings: Warning[]): (event: PipelineEvent) => void {
  return (event) => {
    if (event.kind === 'warning') warnings.push({ message: event.message });
    if (event.kind !== 'state') printNotice(context, describeEvent(event));
  };
}

async function showOutput(
  context: ActionContext,
  pipeline: ActivePipeline,
  { signal, onEvent }: PipelineOptions,
  options: ResumeOptions,
): Promise<PipelineState> {
  if (context.format === 'json') return followPipeline(pipeline, { signal, onEvent });
  const { run } = pipeline;
  using output = new LiveOutput(run.client, context.stdout, {
    logs: options.quiet ? 'failed' : 'all',
    before: run.state(),
  });
  const state = await followPipeline(pipeline, {
    signal,
    onEvent: (event) => (event.kind === 'state' ? output.show(event.state) : onEvent(event)),
  });
  await output.flush();
  await context.stdout.line('');
  return state;
}

function describeEvent(event: Exclude<PipelineEvent, { readonly kind: 'state' }>): string {
  switch (event.kind) {
    case 'warning':
      return `warning: ${event.message}`;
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
function printNotice({ print }: ActionContext, text: string): void {
  print({ note: `quorate: ${plain(text)}` }).catch(() => undefined);
}
