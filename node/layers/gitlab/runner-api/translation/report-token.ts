import type { LogFormat } from './frames.ts';

const FRAMED = 'framed_';

/** The token with which a runner reports about a job. It includes the format of the log, for any node to read. */
export function reportToken(jobToken: string, format: LogFormat): string {
  return format === 'framed' ? FRAMED + jobToken : jobToken;
}

/** Any other text is returned unchanged. */
export function splitReportToken(text: string): { readonly token: string; readonly format: LogFormat } {
  return text.startsWith(FRAMED)
    ? { token: text.slice(FRAMED.length), format: 'framed' }
    : { token: text, format: 'plain' };
}
