import { HTTP_STATUS_OF_CODE } from '../../../node/server/http/requests/problem.ts';
import { ERROR_GUIDE, type ErrorGuide } from '../../../src/base/error-guide.ts';
import { markdownTable } from './markdown-table.ts';

export function errorsPage(): string {
  return `# Error codes

The HTTP API reports an error as \`application/problem+json\`, with a stable \`code\` and a readable \`detail\`. It may also name the wrong \`field\` or the exceeded [\`limit\`](limits.md). The command line prints the code in parentheses, followed by what to do next.

After status 429 or 503, wait for the number of seconds in \`Retry-After\` and repeat the request at any node. Give submissions an \`Idempotency-Key\`, so that repeating them creates no second job.

${markdownTable(['code', 'status', 'meaning'], Object.entries(ERROR_GUIDE).toSorted(byCode).map(toRow))}

The client and the command line have their own codes for requests that get no valid response: \`noNodeReachable\`, \`outcomeUnknown\` and \`badAnswer\` ([client](client.md#errors)).
`;
}

type Entry = readonly [code: string, guide: ErrorGuide];

function byCode([left]: Entry, [right]: Entry): number {
  return left < right ? -1 : 1;
}

function toRow([code, { meaning }]: Entry): readonly string[] {
  return [`\`${code}\``, String(new Map<string, number>(Object.entries(HTTP_STATUS_OF_CODE)).get(code)), meaning];
}
