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

/** Compiles a pattern. Returns null if its braces expand to more than `LIMITS.patternAlternatives` patterns. */
export function pathPattern(pattern: string): PathPattern | null {
  const alternatives = expandBraces(pattern)?.map((one) => one.split('/').map(readPart));
  if (alternatives === undefined) return null;
  return (path) => {
    const names = path.split('/');
    return alternatives.some((parts) => matchesParts(parts, names));
  };
}

/** Compiles one name of a pattern without braces. It also matches its own text, and names that begin with a dot. */
export function namePattern(text: string): (name: string) => boolean {
  const part = readPart(text);
  if (part === 'anyParts' || !/[*?[]/.test(text)) return (name) => part === 'anyParts' || name === text;
  return (name) => name === text || matchesName({ ...part, matchesDot: true }, name);
}

/**
 * Returns the patterns that the braces expand to, or null if there are too many. Unmatched braces, and braces without a
 * comma, are literal.
 */
export function expandBraces(pattern: string): readonly string[] | null {
  const groups = groupsIn(pattern);
  // Each group adds at least one alternative, so this many groups exceed the limit.
  if (groups.length >= LIMITS.patternAlternatives) return null;
  const [first] = groups.toSorted((a, b) => a.open - b.open);
  if (first === undefined) return [pattern];
  const tails = expandBraces(pattern.slice(first.close + 1));
  if (tails === null) return null;
  const found: string[] = [];
  let from = first.open;
  for (const to of [...first.commas, first.close]) {
    const inner = expandBraces(pattern.slice(from + 1, to));
    if (inner === null || found.length + inner.length * tails.length > LIMITS.patternAlternatives) return null;
    for (const text of inner) for (const tail of tails) found.push(pattern.slice(0, first.open) + text + tail);
    from = to;
  }
  return found;
}

/** The positions of a pair of braces, and of the commas directly between them. */
interface Group {
  readonly open: number;
  readonly commas: number[];
  readonly close: number;
}

function groupsIn(pattern: string): readonly Group[] {
  const groups: Group[] = [];
  const unclosed: Omit<Group, 'close'>[] = [];
  for (const { 0: char, index } of pattern.matchAll(/[{,}]/g)) {
    if (char === '{') unclosed.push({ open: index, commas: [] });
    else if (char === ',') unclosed.at(-1)?.commas.push(index);
    else {
      const group = unclosed.pop();
      if (group !== undefined && group.commas.length > 0) groups.push({ ...group, close: index });
    }
  }
  return groups;
}

function readPart(text: string): Part {
  if (text === '**') return 'anyParts';
  const tokens: Token[] = [];
  const chars = Array.from(text);
  const lastClose = chars.lastIndexOf(']');
  for (let at = 0; at < chars.length; at += 1) {
    const char = chars[at] ?? '';
    const set = char === '[' && at < lastClose ? readSet(chars, at) : null;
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
  /** The minimum number of items that a trailing wildcard must match. */
  readonly least: 0 | 1;
}

/**
 * Whether the patterns match all items. The search backtracks only to the last wildcard, because everything before it
 * has matched as early as possible.
 */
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
