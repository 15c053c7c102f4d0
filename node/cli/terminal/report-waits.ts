import { withShortIds } from '../../../src/api/wording/describe-explanation.ts';
import { describeNotice, LOG_PATIENCE_MS, type WaitNotice } from '../../../src/api/wording/wait-notices.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type FindAwaited, watchWaits } from '../../client/watch-waits.ts';
import { plain } from './plain-text.ts';
import type { Progress } from './progress.ts';
import { printReport } from './report-error.ts';
import { type ActionContext, EXIT } from './result.ts';

interface WaitOptions {
  readonly progress?: Progress;
  /** When the command gives up; by default never. */
  readonly endsAt?: number | undefined;
}

/** Prints why the jobs that a command waits for do not start, until it is disposed. */
export function reportWaits(
  context: ActionContext,
  client: QuorateClient,
  find: FindAwaited,
  { progress, endsAt = Infinity }: WaitOptions = {},
): Disposable {
  // Programs may parse all of standard error as the one error of a timeout.
  if (context.format === 'json' && endsAt !== Infinity) return new DisposableStack();
  return watchWaits(client, find, {
    ...(!context.stderr.isTerminal && { patienceMs: LOG_PATIENCE_MS }),
    onNotice(notice) {
      progress?.clear();
      printWaitNotice(context, notice);
    },
  });
}

/** With --json, standard error has only errors. A job that cannot start is reported as one, and a mere delay is not. */
export function printWaitNotice({ stderr, format }: ActionContext, notice: WaitNotice): void {
  const { kind, lines, next } = notice;
  if (format === 'json' && kind === 'delayed') return;
  const what = lines.map((line) => line.trim()).join('; ');
  const show = (line: string): string => plain(stderr.isTerminal ? withShortIds(line) : line);
  const written =
    format === 'json'
      ? printReport(stderr, { code: 'cannotStart', what, next, exitCode: EXIT.failed }, format)
      : stderr.line(describeNotice(notice).map(show).join('\n'));
  // A failure of the stream is reported when it is flushed.
  written.catch(() => undefined);
}
