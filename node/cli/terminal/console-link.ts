import type { ActionContext } from './result.ts';

type Page = 'jobs' | `${'jobs' | 'groups' | 'pipelines'}/${string}`;

/**
 * Prints a link to the console's page for what a command has started. Only a terminal gets the link, because scripts
 * may read standard error. It is omitted inside a job, where the address of the node is not valid for a browser.
 */
export function printConsoleLink(
  { stderr, format, env }: ActionContext,
  { url }: { readonly url: string },
  page: Page,
): void {
  if (format === 'json' || !stderr.isTerminal || env['QUORATE_JOB_ID'] !== undefined) return;
  // A write error can be ignored here, because the stream throws it again at the next write or flush.
  stderr.line(stderr.paint('dim', `quorate: in the console: ${url}/ui/${page}`)).catch(() => undefined);
}
