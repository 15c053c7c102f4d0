import type { LogLine } from '../../src/api/views/log-view.ts';
import type { StyledSpan } from './ansi.ts';

/** The maximum number of links in a line. Further URLs stay plain text. */
const LINKS_MAX = 16;
const CANDIDATE = /\bhttps?:\/\/[\p{L}\p{M}\p{N}!#$%&()*+,./:;=?@[\]_~-]+/giu;

/** A part of a line that is either a link or plain text. The text of a link is its whole address. */
export interface LinePart {
  readonly href?: string;
  readonly spans: readonly StyledSpan[];
}

/** Splits a line at its http and https URLs, whose style may change in the middle. */
export function splitAtLinks(spans: readonly StyledSpan[], { isCut }: Pick<LogLine, 'isCut'> = {}): LinePart[] {
  const line = spans.map(({ text }) => text).join('');
  const parts: LinePart[] = [];
  let from = 0;
  for (const { 0: candidate, index } of [...line.matchAll(CANDIDATE)].slice(0, LINKS_MAX)) {
    // A URL at the end of a truncated line may be incomplete and lead elsewhere, so it is not linked.
    if (isCut && index + candidate.length === line.length) break;
    const href = withoutPunctuation(candidate);
    // A URL with a user name is not linked, because the name can disguise the real host.
    if (!URL.canParse(href) || /^\w+:\/+[^/?#]*@/.test(href)) continue;
    parts.push({ spans: sliceSpans(spans, from, index) });
    from = index + href.length;
    parts.push({ href, spans: sliceSpans(spans, index, from) });
  }
  return [...parts, { spans: sliceSpans(spans, from, line.length) }];
}

/** Trims a URL so that it ends before a bracket that it has not opened, and before the punctuation of its sentence. */
function withoutPunctuation(candidate: string): string {
  let depth = 0;
  let end = 0;
  for (const [at, character] of candidate.split('').entries()) {
    if ('(['.includes(character)) depth += 1;
    else if (')]'.includes(character) && (depth -= 1) < 0) break;
    else if (!'.,:;!?'.includes(character)) end = at + 1;
  }
  return candidate.slice(0, end);
}

function sliceSpans(spans: readonly StyledSpan[], from: number, to: number): StyledSpan[] {
  let start = 0;
  return spans.flatMap(({ text, classes }) => {
    const part = text.slice(Math.max(0, from - start), Math.max(0, to - start));
    start += text.length;
    return part === '' ? [] : { text: part, classes };
  });
}
