import { describeNotice, LOG_PATIENCE_MS, type WaitNotice } from '../../../src/api/wording/wait-notices.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type FindAwaited, watchWaits } from '../../client/watch-waits.ts';
import { plain } from './plain-text.ts';
import type { Progress } from './progress.ts';
import type { ActionContext } from './result.ts';

/** Prints why the jobs that a command waits for do not start, until it is disposed. */
export function reportWaits(
  context: ActionContext,
  client: QuorateClient,
  find: FindAwaited,
  progress?: Progress,
): Disposable {
  return watchWaits(client, find, {
    ...(!context.stderr.isTerminal && { patienceMs: LOG_PATIENCE_MS }),
    onNotice(notice) {
      progress?.clear();
      printWaitNotice(context, notice);
    },
  });
}

/** Programs that use --json may expect only errors on standard error, so they get no notice of a mere delay. */
export function printWaitNotice({ stderr, format }: ActionContext, notice: WaitNotice): void {
  const { kind, job, lines, next } = notice;
  if (format === 'json' && kind === 'delayed') return;
  const text =
    format === 'json'
      ? JSON.stringify({ code: 'cannotStart', job, detail: lines.map((line) => line.trim()).join('; '), next })
      : describeNotice(notice).map(plain).join('\n');
  // A failure of the stream is reported when it is flushed.
  stderr.line(text).catch(() => undefined);
}
