import type { ActionContext } from './result.ts';

type Page = 'jobs' | `${'jobs' | 'groups' | 'pipelines'}/${string}`;

/**
 * Shows where the console has what a command has started. Only a terminal gets it, because scripts may read standard
 * error. Inside a job, the address of the node is valid only there.
 */
export function printConsoleLink(
  { stderr, format, env }: ActionContext,
  { url }: { readonly url: string },
  page: Page,
): void {
  if (format === 'json' || !stderr.isTerminal || env['QUORATE_JOB_ID'] !== undefined) return;
  // A failure of the stream is found when it is flushed.
  stderr.line(stderr.paint('dim', `quorate: in the console: ${url}/ui/${page}`)).catch(() => undefined);
}
