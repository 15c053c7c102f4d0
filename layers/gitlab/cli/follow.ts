import { isFinalView } from '../../../src/api/views/views.ts';
import type { AwaitedJobs } from '../../../src/api/wording/wait-notices.ts';
import { pipelineLabel } from '../../../src/api/wording/pipeline-number.ts';
import { retryRequest } from '../../../node/client/retry-request.ts';
import { followPipeline, hasPassed } from '../pipelines/follow-pipeline.ts';
import { saveArtifacts } from '../pipelines/results/save-artifacts.ts';
import { resetJobs } from '../pipelines/run/decisions.ts';
import type { ActivePipeline } from '../pipelines/run/job-starter.ts';
import type { PipelineEvent, PipelineListener, PipelineOptions } from '../pipelines/run/pipeline-event.ts';
import { allJobs, fullName, type PipelineState } from '../pipelines/run/pipeline-state.ts';
import { findSummary } from '../pipelines/run/stop-pipeline.ts';
import type { PipelineAdvancer } from '../pipelines/start-pipeline.ts';
import { unattendedWarnings } from '../pipelines/unattended-warnings.ts';
import { type WatchResult, watchPipeline } from '../pipelines/watch-pipeline.ts';
import {
  type ActionContext,
  EXIT,
  plain,
  printConsoleLink,
  reportWaits,
  untilInterrupted,
} from '../../../node/cli/index.ts';
import { LivePipelineOutput } from './live-output.ts';
import type { ResumeOptions } from './read-settings.ts';
import { runResult, type PipelineWarning } from './results.ts';

/** The end of the message about a feature that requires the cluster to advance pipelines. */
export const NEEDS_LEVEL = 'needs a cluster at level 3 (version 0.3)';

/**
 * The start of the notice that is printed after an error, which ends with `quorate pipeline resume ID`. The wording
 * depends on whether the cluster or this command advances the pipeline.
 */
const AFTER_AN_ERROR: Readonly<Record<PipelineAdvancer, string>> = {
  cluster: 'the pipeline was not cancelled; to watch it',
  command: 'no more jobs will start until you run',
};

/** A pipeline that a command has just started or continued. */
export interface FollowedPipeline extends ActivePipeline {
  readonly controller: PipelineAdvancer;
  /** The state before the command changed the pipeline. The output of jobs that had ended by then is not shown. */
  readonly before: PipelineState;
  /** The jobs that the user named: the exit code is 0 only if they succeed. */
  readonly required: readonly string[];
  /** The warnings so far. With --json, the result includes them together with later warnings. */
  readonly warnings: readonly PipelineWarning[];
}

/** Shows the output of a pipeline and cancels it on an interrupt, or with --detach only prints its id. */
export function follow(context: ActionContext, pipeline: FollowedPipeline, options: ResumeOptions): Promise<number> {
  const warnings = [...pipeline.warnings];
  const onEvent = eventPrinter(context, warnings);
  const { run, controller, required } = pipeline;
  const { id, name } = run.group;
  const isIdEnough = options.detach && context.format === 'text';
  // The summary only adds the number and the title, so a failure to read it must not end the command.
  const described = findSummary(run.client, id).catch(() => null);
  const print = async (problem: string | null): Promise<void> => {
    const summary = await described;
    for (const job of resetJobs(pipeline.before, run.state()))
      printNotice(context, `${fullName(job)} is a manual job, so it runs again only when you play it`);
    await context.print(isIdEnough ? { text: id } : await runResult(run, { controller, problem, warnings, summary }));
  };
  const explain = (error: unknown): never => {
    printNotice(context, `${AFTER_AN_ERROR[controller]}: quorate pipeline resume ${id}`);
    throw error;
  };
  const announce = async (): Promise<boolean> => {
    const summary = context.stderr.isTerminal ? await described : null;
    if (summary?.number === undefined) return false;
    printNotice(context, `pipeline ${pipelineLabel(summary)}`);
    return true;
  };
  const detach = async (): Promise<number> => {
    await announce();
    await retryRequest(() => run.reload());
    for (const message of await unattendedWarnings(run)) onEvent({ kind: 'warning', message });
    await print(null);
    return EXIT.done;
  };
  const work = async (signal: AbortSignal): Promise<number> => {
    if (!(await announce())) printNotice(context, `pipeline ${id}: ${name ?? ''}`);
    if (options.detach) onEvent({ kind: 'warning', message: `--detach ${NEEDS_LEVEL}, so the command waits` });
    const { state, problem } = await showOutput(context, pipeline, { signal, onEvent }, options).catch(explain);
    await print(problem);
    if (options.artifacts !== undefined) await saveArtifacts(run.client, state, options.artifacts);
    return problem === null && hasPassed(pipeline, state, required) ? EXIT.done : EXIT.failed;
  };
  printConsoleLink(context, run.client, `pipelines/${id}`);
  if (options.detach && controller === 'cluster') return detach().catch(explain);
  return untilInterrupted(context, work, async (exitCode) => exitCode);
}

/**
 * Returns a context that ignores SIGHUP until it is disposed. Closing a terminal must not cancel a pipeline. It must
 * not end a command under `nohup` either, although Node.js itself does not respect `nohup`.
 */
export function ignoringHangups(context: ActionContext): ActionContext & Disposable {
  const onSignal: ActionContext['onSignal'] = (listener) =>
    context.onSignal((signal) => {
      if (signal !== 'SIGHUP') listener(signal);
    });
  const ignore = (): void => undefined;
  process.on('SIGHUP', ignore);
  return { ...context, onSignal, [Symbol.dispose]: () => void process.off('SIGHUP', ignore) };
}

/**
 * Returns whether the command's token can submit the jobs of a pipeline. A job token cannot, because the jobs that it
 * submits become children of its job.
 */
export function canStartJobs({ env }: ActionContext, { token }: ResumeOptions): boolean {
  return !(token ?? env['QUORATE_TOKEN'] ?? '').trim().startsWith('qjob_');
}

/** Returns a listener that prints the events that are messages for the user, and appends warnings to `warnings`. */
export function eventPrinter(context: ActionContext, warnings: PipelineWarning[]): (event: PipelineEvent) => void {
  return (event) => {
    if (event.kind === 'warning') warnings.push({ message: event.message });
    if (event.kind !== 'state') printNotice(context, describeEvent(event));
  };
}

async function showOutput(
  context: ActionContext,
  pipeline: FollowedPipeline,
  { signal, onEvent }: PipelineOptions,
  options: ResumeOptions,
): Promise<WatchResult> {
  const { run, controller, before } = pipeline;
  const starter = canStartJobs(context, options) ? pipeline.starter : null;
  const wait = async (listener: PipelineListener): Promise<WatchResult> =>
    controller === 'cluster'
      ? watchPipeline({ run, starter }, { signal, onEvent: listener })
      : { state: await followPipeline(pipeline, { signal, onEvent: listener }), problem: null };
  using _ = reportWaits(context, run.client, () => awaitedIn(run.state()));
  if (context.format === 'json' || options.detach) return await wait(onEvent);
  using output = new LivePipelineOutput(run.client, context.stdout, { logs: options.quiet ? 'failed' : 'all', before });
  const watched = await wait((event) => (event.kind === 'state' ? output.show(event.state) : onEvent(event)));
  await output.flush();
  await context.stdout.line('');
  return watched;
}

function awaitedIn(state: PipelineState): AwaitedJobs {
  const live = allJobs(state).flatMap((job) => {
    const { view, child } = job;
    if (view === null || isFinalView(view)) return [];
    // Once a trigger job no longer waits to start, the jobs of its child pipeline are reported in its place.
    if (child !== null && view.state !== 'queued' && view.waitsFor?.why !== 'resourceGroup') return [];
    return [{ id: view.id, name: fullName(job), state: view.state }];
  });
  const jobs = live.filter((job) => job.state !== 'running');
  return { jobs, running: live.length - jobs.length };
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
    case 'problem':
      return `the pipeline cannot advance: ${event.message}`;
    case 'cancelling':
      return 'cancelling the pipeline; press Ctrl-C again to exit immediately';
  }
}

function printNotice({ print }: ActionContext, text: string): void {
  // A write error can be ignored here, because the stream throws it again at the next write or flush.
  print({ note: `quorate: ${plain(text)}` }).catch(() => undefined);
}
