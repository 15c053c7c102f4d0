import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { BatchLine, JobView, Problem } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { findInvalidUtf8, refuseInvalidUtf8, toUtf8 } from '../../../../src/base/decode-text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { readLines } from '../../../../src/client/streams/event-stream.ts';
import { describeEnd } from '../../../client/job-exit.ts';
import { inputName, openInput } from '../../../client/read-input.ts';
import { awaitedByField } from '../../../client/waiting-job.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { printConsoleLink } from '../../terminal/console-link.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { ProgressMeter } from '../../terminal/progress-meter.ts';
import { type ErrorReport, printReport } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';
import { batchLines } from './batch-lines.ts';
import type { BATCH } from './job-commands.ts';
import { interruptedWait, waitForAll } from './wait.ts';

type BatchOptions = OptionsOf<typeof BATCH>;

/** The maximum length of a line. No valid spec is this long. */
const LINE_MAX_CHARACTERS = 16 * 1024 * 1024;

const NEWLINE = 0x0a;
/** The size above which `textLines` stops buffering an unfinished line, so that `readLines` can refuse it. */
const LINE_MAX_BYTES = 64 * 1024 * 1024;
/** How many errors and failures are printed one by one; the others are only counted. */
const PRINTED_MAX = 20;

export const batch: Action<typeof BATCH> = (context, { file }, options) => {
  const submission = new BatchSubmission(context, connect(context, options), options);
  return untilInterrupted(
    context,
    (signal) => submission.run(file, signal),
    (exitCode) => printReport(context.stderr, submission.interruptReport(exitCode), context.format),
  );
};

class BatchSubmission {
  readonly #context: ActionContext;
  readonly #client: QuorateClient;
  readonly #options: BatchOptions;
  #answered = 0;
  #refused = 0;
  #failed = 0;
  /** The accepted jobs that are not known to have ended. The set stays empty without `--wait`. */
  readonly #unfinished = new Set<string>();
  #state: 'submitting' | 'waiting' = 'submitting';

  constructor(context: ActionContext, client: QuorateClient, options: BatchOptions) {
    this.#context = context;
    this.#client = client;
    this.#options = options;
  }

  async run(file: string, signal: AbortSignal): Promise<number> {
    const { stderr, format } = this.#context;
    await this.#submit(file, signal);
    if (this.#answered > this.#refused && !this.#options.quiet) printConsoleLink(this.#context, this.#client, 'jobs');
    if (this.#refused > 0) await printReport(stderr, this.#refusalReport(), format);
    if (this.#options.wait) await this.#waitForAll(signal);
    if (this.#refused > 0) return EXIT.refused;
    return this.#failed === 0 ? EXIT.done : EXIT.failed;
  }

  interruptReport(exitCode: number): ErrorReport {
    if (this.#state === 'waiting') return interruptedWait([...this.#unfinished], exitCode);
    const accepted = formatCount(this.#answered - this.#refused, 'job');
    const what = `stopped after submitting at least ${accepted} of the batch, which will continue`;
    return { what, code: 'interrupted', next: 'list the accepted jobs: quorate job list', exitCode };
  }

  async #submit(file: string, signal: AbortSignal): Promise<void> {
    const { quiet, idempotencyKey } = this.#options;
    let total = await checkTextFile(file);
    const input = await openInput(file, this.#context.stdin);
    // An interrupt destroys the input, because a blocked read would otherwise never end.
    signal.addEventListener('abort', () => void input.destroy());
    using progress = new ProgressMeter(this.#context, { what: 'submitted', total, quiet });
    try {
      const written = readLines(textLines(input, file), LINE_MAX_CHARACTERS, 'ndjson');
      const given = batchLines(written, file, (specs) => (total = specs));
      // `awaitedBy` is not added if there is an idempotency key, because another job may resubmit the batch and must
      // then send identical lines.
      const isAwaited = this.#options.wait && idempotencyKey === undefined;
      const { awaitedBy } = isAwaited ? await awaitedByField(this.#client, this.#context.env) : {};
      const lines = awaitedBy === undefined ? given : withAwaitedBy(given, awaitedBy);
      for await (const line of this.#client.jobs.submitLines(lines, { ...omitUndefined({ idempotencyKey }), signal })) {
        await this.#printResponse(line, progress);
        progress.set(this.#answered, { total, detail: this.#refused === 0 ? '' : `${this.#refused} refused` });
      }
    } finally {
      input.destroy();
    }
    signal.throwIfAborted();
  }

  #printResponse(line: BatchLine, progress: ProgressMeter): Promise<void> {
    this.#answered += 1;
    progress.clear();
    if ('id' in line) {
      if (this.#options.wait) this.#unfinished.add(line.id);
      return this.#context.print({ value: line, text: line.id });
    }
    this.#refused += 1;
    const note = this.#refused > PRINTED_MAX ? undefined : describeRefusal(this.#answered, line.error);
    return this.#context.print({ value: line, note });
  }

  #refusalReport(): ErrorReport {
    const what = `${this.#refused} of ${formatCount(this.#answered, 'job')} were refused or not confirmed`;
    const isCut = this.#refused > PRINTED_MAX && this.#context.format === 'text';
    const more = isCut ? `; the first ${PRINTED_MAX} are shown above` : '';
    const next = 'correct and resubmit those jobs; with --json each line contains its error';
    return { what: what + more, code: 'batchRefused', next, exitCode: EXIT.refused };
  }

  async #waitForAll(signal: AbortSignal): Promise<void> {
    this.#state = 'waiting';
    const ids = [...this.#unfinished];
    using progress = new ProgressMeter(this.#context, { what: 'ended', total: ids.length, quiet: this.#options.quiet });
    await waitForAll(this.#context, this.#client, ids, {
      signal,
      progress,
      onEnd: (job) => this.#printEnd(job, progress),
    });
    progress.stop();
    if (this.#failed === 0) return;
    const what = `${this.#failed} of ${formatCount(ids.length, 'job')} did not succeed`;
    const report = { what, code: 'jobsFailed', next: 'quorate job show ID, quorate logs ID', exitCode: EXIT.failed };
    await printReport(this.#context.stderr, report, this.#context.format);
  }

  #printEnd(job: JobView, progress: ProgressMeter): Promise<void> {
    this.#unfinished.delete(job.id);
    if (job.state !== 'succeeded') this.#failed += 1;
    const isShown = job.state !== 'succeeded' && this.#failed <= PRINTED_MAX;
    const note = isShown ? `quorate: job ${job.id} ${plain(describeEnd(job))}` : undefined;
    if (isShown || this.#context.format === 'json') progress.clear();
    return this.#context.print({ value: job, note });
  }
}

/**
 * Adds `awaitedBy` to each line without parsing it, so that the node still validates the line. The field is inserted
 * first, so an `awaitedBy` in the line itself overrides it.
 */
async function* withAwaitedBy(lines: AsyncIterable<string>, job: string): AsyncGenerator<string, void> {
  for await (const line of lines) yield line.replace(/^\s*\{(?=\s*")/, () => `{"awaitedBy":${JSON.stringify(job)},`);
}

/**
 * Formats the node's refusal of one job.
 * @param job the position of the job in the batch, starting at 1
 */
function describeRefusal(job: number, { code, detail }: Problem): string {
  return `quorate: job ${job}: ${plain(detail)} (${plain(code)})`;
}

/**
 * Converts a text file to validated UTF-8, in pieces of whole lines. Unlike `splitLines`, it never replaces invalid
 * bytes.
 * @throws Rejection `invalidRequest` with the line that is not text
 */
async function* textLines(input: AsyncIterable<Uint8Array>, file: string): AsyncGenerator<Uint8Array, void> {
  const what = inputName(file);
  let rest: Uint8Array[] = [];
  let restBytes = 0;
  let lines = 0;
  const finish = (end: Uint8Array): Uint8Array => {
    const whole = rest.length === 0 ? end : Buffer.concat([...rest, end]);
    rest = [];
    restBytes = 0;
    const invalid = isUtf8(whole) ? null : findInvalidUtf8(whole);
    if (invalid !== null) refuseInvalidUtf8({ ...invalid, line: lines + invalid.line }, what);
    lines += countNewlines(whole);
    return whole;
  };
  for await (const chunk of toUtf8(input, what)) {
    const end = chunk.lastIndexOf(NEWLINE) + 1;
    if (end > 0) yield finish(chunk.subarray(0, end));
    if (end === chunk.length) continue;
    rest.push(chunk.subarray(end));
    restBytes += chunk.length - end;
    if (restBytes > LINE_MAX_BYTES) yield finish(new Uint8Array(0));
  }
  if (restBytes > 0) yield finish(new Uint8Array(0));
}

/**
 * Validates a file before any of it is sent, and returns its number of lines. Returns null for input that can be read
 * only once, such as a pipe, which is validated while it is sent.
 */
async function checkTextFile(file: string): Promise<number | null> {
  if (file === '-' || !(await stat(file)).isFile()) return null;
  let lines = 0;
  for await (const piece of textLines(createReadStream(file, { highWaterMark: 1024 * 1024 }), file)) {
    lines += countNewlines(piece) + (piece.at(-1) === NEWLINE ? 0 : 1);
  }
  return lines;
}

function countNewlines(bytes: Uint8Array): number {
  let count = 0;
  for (let at = bytes.indexOf(NEWLINE); at !== -1; at = bytes.indexOf(NEWLINE, at + 1)) count += 1;
  return count;
}
