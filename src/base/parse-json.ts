import { Rejection } from './errors.ts';
import { jsonErrorPosition } from './json-position.ts';

/** Word processors and shells substitute these for the double quotes of JSON. */
const OTHER_QUOTES = /[“”„‟«»‘’‚']/;

/** @throws Rejection `invalidRequest` with the position where the text stops being JSON */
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
