import type { IncomingHttpHeaders } from 'node:http';

export type Precondition = 'holds' | 'notModified' | 'failed';

/**
 * `If-Match` and `If-None-Match` (RFC 9110 §13) of a request that reads a file. Files have a strong entity tag and no
 * date of change, so the conditions with a date are ignored.
 * @param etag with its quotes
 */
export function checkPreconditions(headers: IncomingHttpHeaders, etag: string): Precondition {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match !== undefined && !names(match, etag)) return 'failed';
  // If-None-Match uses weak comparison: a compressing proxy marks the tag as weak.
  if (noneMatch !== undefined && names(noneMatch.replaceAll('W/"', '"'), etag)) return 'notModified';
  return 'holds';
}

/**
 * The range to send. One that continues a download of another file, as `If-Range` shows, is ignored: the client then
 * gets the whole file instead of a part that does not fit.
 */
export function rangeOf({ range, 'if-range': ifRange }: IncomingHttpHeaders, etag: string): string | undefined {
  return ifRange === undefined || ifRange === etag ? range : undefined;
}

/** @param list tags separated by commas, or `*` for any file */
function names(list: string, etag: string): boolean {
  return list.trim() === '*' || [...list.matchAll(/(?:W\/)?"[^"]*"/g)].some(([tag]) => tag === etag);
}

export type ByteRange =
  | { readonly kind: 'whole' }
  /** `end` is the last byte. */
  | { readonly kind: 'part'; readonly start: number; readonly end: number }
  | { readonly kind: 'unsatisfiable' };

const WHOLE: ByteRange = { kind: 'whole' };

/** The Range header of RFC 9110 §14. Several ranges and other units are ignored, as it allows. */
export function parseRange(header: string | undefined, size: number): ByteRange {
  const match = /^bytes=(\d{0,15})-(\d{0,15})$/.exec(header?.trim() ?? '');
  const [, first = '', last = ''] = match ?? [];
  if (first === '' && last === '') return WHOLE;
  if (first === '') return suffix(Number(last), size);
  const start = Number(first);
  const end = last === '' ? size - 1 : Math.min(Number(last), size - 1);
  if (last !== '' && Number(last) < start) return WHOLE;
  return start >= size ? { kind: 'unsatisfiable' } : { kind: 'part', start, end };
}

function suffix(length: number, size: number): ByteRange {
  if (length === 0 || size === 0) return { kind: 'unsatisfiable' };
  return { kind: 'part', start: Math.max(0, size - length), end: size - 1 };
}
