import { expect, expectTypeOf, it } from 'vitest';
import {
  anyOf,
  type Check,
  type Checked,
  isCount,
  isKeyPart,
  isNodeId,
  isTime,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  partialShape,
  recordOf,
  shape,
  variants,
} from '../../../src/base/checks.ts';
import type { NodeId } from '../../../src/base/ids.ts';

const isMove = variants({
  stay: {},
  go: { to: orNull(isNodeId), by: optional(listOf(2, oneOf('air', 'sea'))) },
});

it.each<[name: string, check: Check, accepted: unknown[], refused: unknown[]]>([
  ['isCount', isCount, [0, 2 ** 53 - 1], [-1, 0.5, 2 ** 53, 1n, '1']],
  ['isTime', isTime, [0, 0.5, 8.64e15], [-1, 8.65e15, NaN, '1']],
  ['isKeyPart', isKeyPart, ['a'.repeat(128)], ['', 'a b', 'a'.repeat(129), 1]],
  ['matching', matching(/^\d$/), ['1'], [1, '12']],
  ['anyOf', anyOf(isCount, oneOf('never')), [1, 'never'], ['always', null]],
  ['listOf', listOf(2, isCount), [[], [1, 2]], [[1, 2, 3], [1, -1], { length: 0 }]],
  ['recordOf', recordOf(isCount), [{}, { a: 1 }], [[1], { a: -1 }, null]],
  ['shape', shape({ a: optional(isCount) }), [{}, { a: 1, b: 1 }], [{ a: null }, [], null]],
  ['partialShape', partialShape({ a: isCount }), [{}, { a: 1 }], [{ a: undefined }, { b: 1 }, { toString: 1 }]],
  ['variants', isMove, [{ kind: 'stay' }, { kind: 'go', to: null }], [{ kind: 'go' }, { kind: 'toString' }, null]],
])('%s accepts only values of its form', (_, check, accepted, refused) => {
  expect([...accepted, ...refused].filter(check)).toEqual(accepted);
});

it('gives values the type that their checks describe', () => {
  expectTypeOf<Checked<typeof isMove>>().toEqualTypeOf<
    | { readonly kind: 'stay' }
    | { readonly kind: 'go'; readonly to: NodeId | null; readonly by?: readonly ('air' | 'sea')[] }
  >();
});
