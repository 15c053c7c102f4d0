import { LIMITS } from '../base/limits.ts';

/**
 * Glob patterns for paths, used for outputs: `*`, `**`, `?`, `[…]`, `{a,b}`. Names that begin with a dot match only if
 * the pattern has the dot. Patterns come from clients, so they are not translated to regular expressions, which may
 * take exponential time: a match takes at most the product of both lengths.
 */
export type PathPattern = (path: string) => boolean;

type Token = { readonly kind: 'any' } | { readonly kind: 'one'; readonly matches: (char: string) => boolean };
type Part = 'anyParts' | { readonly tokens: readonly Token[]; readonly matchesDot: boolean };

const ANY: Token = { kind: 'any' };

/** @returns null when its braces expand to more than `LIMITS.patternAlternatives` patterns */
export function pathPattern(pattern: string): PathPattern | null {
  const alternatives = expandBraces(pattern)?.map((one) => one.split('/').map(readPart));
  if (alternatives === undefined) return null;
  return (path) => {
    const names = path.split('/');
    return alternatives.some((parts) => matchesParts(parts, names));
  };
}

/** Unmatched braces, and braces without a comma, are literal. Returns null for too many alternatives. */
export function expandBraces(pattern: string): readonly string[] | null {
  for (let open = pattern.indexOf('{'); open !== -1; open = pattern.indexOf('{', open + 1)) {
    const group = groupAt(pattern, open);
    if (group === null) continue;
    const tails = expandBraces(pattern.slice(group.end));
    if (tails === null) return null;
    const found: string[] = [];
    for (const alternative of group.alternatives) {
      const inner = expandBraces(alternative);
      if (inner === null || found.length + inner.length * tails.length > LIMITS.patternAlternatives) return null;
      for (const text of inner) for (const tail of tails) found.push(pattern.slice(0, open) + text + tail);
    }
    return found;
  }
  return [pattern];
}

function groupAt(pattern: string, open: number): { readonly alternatives: string[]; readonly end: number } | null {
  const alternatives: string[] = [];
  let depth = 0;
  let from = open + 1;
  for (let at = open; at < pattern.length; at += 1) {
    const char = pattern[at];
    if (char === '{') depth += 1;
    else if (char === ',' && depth === 1) {
      alternatives.push(pattern.slice(from, at));
      from = at + 1;
    } else if (char === '}') {
      depth -= 1;
      if (depth > 0) continue;
      if (alternatives.length === 0) return null;
      return { alternatives: [...alternatives, pattern.slice(from, at)], end: at + 1 };
    }
  }
  return null;
}

function readPart(text: string): Part {
  if (text === '**') return 'anyParts';
  const tokens: Token[] = [];
  const chars = Array.from(text);
  for (let at = 0; at < chars.length; at += 1) {
    const char = chars[at] ?? '';
    const set = char === '[' ? readSet(chars, at) : null;
    if (set !== null) {
      tokens.push(set.token);
      at = set.end;
    } else if (char === '*') tokens.push(ANY);
    else tokens.push({ kind: 'one', matches: char === '?' ? () => true : (other) => other === char });
  }
  return { tokens, matchesDot: text.startsWith('.') };
}

/**
 * Parses from `[` to the `]` at `end`. A `]` directly after the opening is part of the set. Returns null if the set is
 * not closed.
 */
function readSet(chars: readonly string[], open: number): { readonly token: Token; readonly end: number } | null {
  const isNegated = chars[open + 1] === '!' || chars[open + 1] === '^';
  const from = isNegated ? open + 2 : open + 1;
  const end = chars.indexOf(']', from + 1);
  if (end === -1) return null;
  const ranges: (readonly [low: string, high: string])[] = [];
  for (let at = from; at < end; at += 1) {
    const low = chars[at] ?? '';
    const isRange = chars[at + 1] === '-' && at + 2 < end;
    ranges.push([low, isRange ? (chars[at + 2] ?? low) : low]);
    if (isRange) at += 2;
  }
  const matches = (char: string): boolean => ranges.some(([low, high]) => low <= char && char <= high) !== isNegated;
  return { token: { kind: 'one', matches }, end };
}

function matchesParts(parts: readonly Part[], names: readonly string[]): boolean {
  return matchesAll(parts, names, {
    isAny: (part) => part === 'anyParts',
    matches: (part, name) => part !== 'anyParts' && matchesName(part, name),
    mayPass: (name) => !name.startsWith('.'),
    // A trailing `**` matches what is in the folder, not the folder itself.
    least: 1,
  });
}

function matchesName({ tokens, matchesDot }: Exclude<Part, 'anyParts'>, name: string): boolean {
  if (name.startsWith('.') && !matchesDot) return false;
  return matchesAll(tokens, Array.from(name), {
    isAny: ({ kind }) => kind === 'any',
    matches: (token, char) => token.kind === 'one' && token.matches(char),
    mayPass: () => true,
    least: 0,
  });
}

interface Rules<Pattern> {
  /** Whether the pattern matches any number of items that `mayPass` allows. */
  readonly isAny: (pattern: Pattern) => boolean;
  readonly matches: (pattern: Pattern, item: string) => boolean;
  readonly mayPass: (item: string) => boolean;
  /** The minimum number of items that such a pattern matches at the end. */
  readonly least: 0 | 1;
}

/** Backtracks only to the last wildcard: everything before it has matched as early as possible. */
function matchesAll<Pattern>(
  patterns: readonly Pattern[],
  items: readonly string[],
  { isAny, matches, mayPass, least }: Rules<Pattern>,
): boolean {
  let last: { readonly pattern: number; readonly item: number } | null = null;
  let pattern = 0;
  for (let at = 0; at < items.length;) {
    const next = patterns[pattern];
    if (next !== undefined && isAny(next)) {
      const isEnd = pattern === patterns.length - 1;
      if (isEnd) return items.length - at >= least && items.slice(at).every(mayPass);
      pattern += 1;
      last = { pattern, item: at };
    } else if (next !== undefined && matches(next, items[at] ?? '')) {
      pattern += 1;
      at += 1;
    } else {
      if (last === null || !mayPass(items[last.item] ?? '')) return false;
      last = { pattern: last.pattern, item: last.item + 1 };
      ({ pattern, item: at } = last);
    }
  }
  const rest = patterns.slice(pattern);
  return rest.length === 0 || (least === 0 && rest.every(isAny));
}
