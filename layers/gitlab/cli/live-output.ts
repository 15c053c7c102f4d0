import { stripVTControlCharacters } from 'node:util';
import type { JobView } from '../../../src/api/views/views.ts';
import { describeReuse } from '../../../src/api/wording/describe-reuse.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import { describeEnd } from '../../../node/client/job-exit.ts';
import { logLines } from '../../../node/client/log-lines.ts';
import { type ProgramOutput, padEnd, plain, widthOf } from '../../../node/cli/index.ts';
import { allJobs, fullName, type PipelineJobState, type PipelineState } from '../pipelines/run/pipeline-state.ts';
import { PIPELINE_LABELS } from '../pipelines/run/record.ts';
import { hasEnded } from '../pipelines/run/status.ts';
import { displayedStatusOf, formatLastAttemptTime } from './results.ts';

/** The number of logs that are followed at once. Further logs are shown as earlier ones end. */
const MAX_FOLLOWED_LOGS = 128;
const NAME_COLUMNS = 32;

/** How much of a job's output has been queued for writing. */
interface ShownJob {
  attempts: number;
  hasEnded: boolean;
  /** Settles when everything known about the job is written. */
  written: Promise<void>;
}

/** Shows the logs of the jobs of a run while they are written, each line after the name of its job. */
export class LivePipelineOutput implements Disposable {
  readonly #client: QuorateClient;
  readonly #output: ProgramOutput;
  readonly #logs: 'all' | 'failed';
  readonly #width: number;
  readonly #shown = new Map<string, ShownJob>();
  readonly #following = new Semaphore(MAX_FOLLOWED_LOGS);
  /** Serializes writes, because each write under backpressure adds listeners, and Node warns about more than ten. */
  readonly #writing = new Semaphore(1);
  readonly #stop = new AbortController();

  /** Jobs that have already ended in the state `before` are not shown. */
  constructor(
    client: QuorateClient,
    output: ProgramOutput,
    { logs, before }: { readonly logs: 'all' | 'failed'; readonly before: PipelineState },
  ) {
    this.#client = client;
    this.#output = output;
    this.#logs = logs;
    const jobs = allJobs(before);
    this.#width = Math.min(
      NAME_COLUMNS,
      jobs.reduce((widest, job) => Math.max(widest, widthOf(fullName(job))), 0),
    );
    for (const { view, status } of jobs) if (view !== null && hasEnded(status)) this.#shownJob(view).hasEnded = true;
  }

  show(state: PipelineState): void {
    for (const job of allJobs(state)) if (job.view !== null) this.#showJob(job, job.view);
  }

  async flush(): Promise<void> {
    await Promise.all(this.#shown.values().map(({ written }) => written));
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  #shownJob({ id }: JobView): ShownJob {
    return this.#shown.getOrInsertComputed(id, () => ({ attempts: 0, hasEnded: false, written: Promise.resolve() }));
  }

  #showJob(job: PipelineJobState, view: JobView): void {
    const shown = this.#shownJob(view);
    if (shown.hasEnded) return;
    const append = (write: () => Promise<void>): void => {
      shown.written = shown.written.then(write);
      // `flush` reports the error. This handler only prevents an unhandled rejection until then.
      shown.written.catch(() => undefined);
    };
    const hasLog =
      view.spec.labels?.[PIPELINE_LABELS.child] === undefined && (this.#logs === 'all' || job.status === 'failed');
    for (const { attempt } of hasLog ? view.attempts.slice(shown.attempts) : []) {
      shown.attempts = attempt;
      append(() => this.#following.run(() => this.#showAttempt(job, view, attempt)));
    }
    shown.hasEnded = hasEnded(job.status);
    if (shown.hasEnded) append(() => this.#write(job, [this.#formatEnd(job, view)]));
  }

  async #showAttempt(job: PipelineJobState, { id, attempts }: JobView, attempt: number): Promise<void> {
    const previous = attempts[attempt - 2];
    if (previous !== undefined) {
      const why = previous.reason === null ? '' : `: ${plain(previous.reason)}`;
      await this.#write(job, [`attempt ${attempt}; the previous one ended as ${previous.state}${why}`]);
    }
    try {
      const log = this.#client.jobs.logs(id, { attempt, follow: true, signal: this.#stop.signal });
      for await (const lines of logLines(log))
        await this.#write(
          job,
          lines.map((line) => this.#visibleText(line)),
        );
    } catch (error) {
      if (!isClientError(error)) throw error;
      await this.#write(job, [`the rest of this log is unavailable: ${plain(error.message)}`]);
    }
  }

  #formatEnd(job: PipelineJobState, view: JobView): string {
    if (view.reuse?.state === 'hit') return this.#output.paint('bold', plain(describeReuse(view.reuse)));
    const time = job.child === null ? formatLastAttemptTime(view) : '';
    const failure = job.child === null ? plain(describeEnd(view)) : 'failed';
    const end = job.status === 'failed' ? `${failure}${job.optional ? ' (allowed)' : ''}` : displayedStatusOf(job);
    // The reason is also shown for a successful job, because it may report a problem, such as a cache that was not
    // stored or image fields without effect.
    const note = job.status === 'success' && view.reason !== null ? `: ${plain(view.reason)}` : '';
    return (
      this.#output.paint(job.status === 'failed' ? 'red' : 'bold', time === '' ? end : `${end} after ${time}`) + note
    );
  }

  /**
   * Returns the text after the last carriage return, which would otherwise overwrite the name of the job. This also
   * removes GitLab's section markers, which end with a carriage return.
   */
  #visibleText(line: string): string {
    const last = line.split('\r').findLast((part) => part !== '') ?? '';
    return this.#output.isTerminal ? last : stripVTControlCharacters(last);
  }

  #write(job: PipelineJobState, lines: readonly string[]): Promise<void> {
    const name = this.#output.paint('dim', `${padEnd(plain(fullName(job)), this.#width)} |`);
    return this.#writing.run(() => this.#output.write(lines.map((line) => `${name} ${line}\n`).join('')));
  }
}
