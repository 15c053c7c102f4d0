import { expect, it } from 'vitest';
import type { ApiJsonSchema } from '../../scripts/packages/api-json-schema.ts';
import { PythonClasses } from './reference-pages/python-types.ts';

const objectWith = (properties: Record<string, ApiJsonSchema>): ApiJsonSchema => ({ type: 'object', properties });
const pair = objectWith({ left: objectWith({ a: { type: 'string' } }), right: objectWith({ b: { type: 'string' } }) });

it.each([
  ['an object without a name', { left: 'Left' }, 'Pair.right needs a name'],
  ['a numbered name', { left: 'Side', right: 'Side2' }, 'Side2 is not a name'],
  ['one name for different objects', { left: 'Side', right: 'Side' }, 'Pair.right differs from Side'],
])('the generator of Python types refuses %s', (_, names, message) => {
  expect(() => new PythonClasses({}, names).declare('Pair', pair)).toThrow(message);
});
