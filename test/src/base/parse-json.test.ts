import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { jsonErrorPosition, parseJsonOrNull } from '../../../src/base/parse-json.ts';

describe('the position of a syntax error in JSON', () => {
  it.each([
    ['', 0],
    ['{"a":x}', 5],
    ['{"a":tru }', 5],
    ['[1,]', 3],
    ['[1 2]', 3],
    ['{"a":1,}', 7],
    ['{"a" 1}', 5],
    ['{a:1}', 1],
    ['{"a":1}}', 7],
    ['[01]', 2],
    ['"a\nb"', 2],
    ['"a\\x"', 2],
    ['"open', 5],
    ['{"a":[1,{"b":', 13],
    ['[}', 1],
    ['\u00a01', 0],
  ])('in %j is %i', (text, position) => {
    expect(() => JSON.parse(text)).toThrow();
    expect(jsonErrorPosition(text)).toBe(position);
  });

  it('is null for valid JSON', async () => {
    await fc.assert(
      fc.property(fc.json(), fc.constantFrom(0, 2), (text, indent) => {
        expect(jsonErrorPosition(JSON.stringify(JSON.parse(text), null, indent))).toBeNull();
      }),
    );
  });

  it('is found exactly when JSON.parse refuses the text', async () => {
    await fc.assert(
      fc.property(
        fc.json(),
        fc.nat(),
        fc.constantFrom('', '}', ']', ',', '"', '\\', '0', ' ', 'x'),
        (text, at, put) => {
          const cut = at % (text.length + 1);
          const spoilt = text.slice(0, cut) + put + text.slice(cut + 1);
          expect(jsonErrorPosition(spoilt) === null).toBe(isJson(spoilt));
        },
      ),
      { numRuns: 2_000 },
    );
  });
});

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

it('parseJsonOrNull returns the value, or null for a damaged text', () => {
  expect(['{"a":1}', '0', '', '{"a":'].map(parseJsonOrNull)).toEqual([{ a: 1 }, 0, null, null]);
});
