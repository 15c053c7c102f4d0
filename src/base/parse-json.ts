import { Rejection } from './errors.ts';

/** Word processors and shells substitute these for the double quotes of JSON. */
const OTHER_QUOTES = /[“”„‟«»‘’‚']/;

const WORD_OR_NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;

/** The result of scanning one token: `at` is the position after it, or that of the error if `ok` is false. */
interface ScanResult {
  readonly ok: boolean;
  readonly at: number;
}

/**
 * Parses JSON from a user.
 * @throws Rejection `invalidRequest` with the position at which the text stops being JSON
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    const at = jsonErrorPosition(text) ?? text.length;
    const before = text.slice(0, at);
    const line = before.split('\n').length;
    const column = at - before.lastIndexOf('\n');
    const what = at === text.length ? 'ends too early' : 'is malformed';
    const found = text[at] ?? '';
    const hint = OTHER_QUOTES.test(found) ? `: expected " but found ${found}` : '';
    throw new Rejection('invalidRequest', `the JSON ${what} at position ${at} (line ${line}, column ${column})${hint}`);
  }
}

/** Parses text that may be damaged, for callers that check the value anyway. Returns null if it is not JSON. */
export function parseJsonOrNull(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    // The caller treats damaged text like any other unexpected value.
    return null;
  }
}

/**
 * Finds where a text stops being JSON: the index of the first character that is not allowed there, or the length when
 * the text ends too early; null when it is JSON. JSON.parse reports a position for some mistakes only, so this runs
 * after it has refused a text.
 */
export function jsonErrorPosition(text: string): number | null {
  const closers: string[] = [];
  let at = skipSpace(text, 0);
  for (;;) {
    const opened = text[at];
    if (opened === '{' || opened === '[') {
      const inner = skipSpace(text, at + 1);
      closers.push(opened === '{' ? '}' : ']');
      if (text[inner] === closers.at(-1)) {
        at = inner + 1;
        closers.pop();
      } else {
        const next = opened === '{' ? keyEnd(text, inner) : { ok: true, at: inner };
        if (!next.ok) return next.at;
        at = next.at;
        continue;
      }
    } else {
      const value = scalarEnd(text, at);
      if (!value.ok) return value.at;
      at = value.at;
    }
    at = skipSpace(text, at);
    while (closers.length > 0 && text[at] === closers.at(-1)) {
      closers.pop();
      at = skipSpace(text, at + 1);
    }
    if (closers.length === 0) return at === text.length ? null : at;
    if (text[at] !== ',') return at;
    at = skipSpace(text, at + 1);
    if (closers.at(-1) === '}') {
      const key = keyEnd(text, at);
      if (!key.ok) return key.at;
      at = key.at;
    }
  }
}

function skipSpace(text: string, from: number): number {
  let at = from;
  while (at < text.length && ' \t\n\r'.includes(text[at] ?? '')) at += 1;
  return at;
}

/** Scans `"key" :` and the space that follows. */
function keyEnd(text: string, from: number): ScanResult {
  if (text[from] !== '"') return { ok: false, at: from };
  const key = scalarEnd(text, from);
  if (!key.ok) return key;
  const colon = skipSpace(text, key.at);
  if (text[colon] !== ':') return { ok: false, at: colon };
  return { ok: true, at: skipSpace(text, colon + 1) };
}

function scalarEnd(text: string, from: number): ScanResult {
  if (text[from] === '"') return stringEnd(text, from);
  WORD_OR_NUMBER.lastIndex = from;
  if (WORD_OR_NUMBER.test(text)) return { ok: true, at: WORD_OR_NUMBER.lastIndex };
  return { ok: false, at: from };
}

function stringEnd(text: string, from: number): ScanResult {
  let at = from + 1;
  while (at < text.length) {
    const character = text[at] ?? '';
    if (character === '"') return { ok: true, at: at + 1 };
    if (character < ' ') break;
    if (character !== '\\') {
      at += 1;
      continue;
    }
    ESCAPE.lastIndex = at;
    if (!ESCAPE.test(text)) break;
    at = ESCAPE.lastIndex;
  }
  return { ok: false, at };
}
