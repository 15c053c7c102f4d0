import { STATUS_OF } from '../../../node/server/http/requests/problem.ts';
import { ERROR_GUIDE, type ErrorGuide } from '../../../src/base/error-guide.ts';
import { markdownTable } from './markdown-table.ts';

export function errorsPage(): string {
  return `# Error codes

The HTTP API reports an error as \`application/problem+json\` with a stable \`code\`, a \`detail\` for people, and where they apply the \`field\` that is wrong and the [limit](limits.md) that was exceeded. The command line prints the code in parentheses after the message, and the remedy as \`next\`. Where the remedy is empty, the message says what to change.

With status 429 and 503, repeat the request after the number of seconds in \`Retry-After\`, at another node too. Give a submission an \`Idempotency-Key\`, so that repeating it creates no second job.

${markdownTable(['code', 'status', 'meaning', 'remedy'], Object.entries(ERROR_GUIDE).toSorted(byCode).map(toRow))}

The client and the command line have codes of their own for requests without a valid response: \`noNodeReachable\`, \`outcomeUnknown\` and \`badAnswer\` ([client](client.md#errors)).
`;
}

type Entry = readonly [code: string, guide: ErrorGuide];

function byCode([left]: Entry, [right]: Entry): number {
  return left < right ? -1 : 1;
}

function toRow([code, { meaning, remedy }]: Entry): readonly string[] {
  return [`\`${code}\``, String(new Map<string, number>(Object.entries(STATUS_OF)).get(code)), meaning, remedy ?? ''];
}
