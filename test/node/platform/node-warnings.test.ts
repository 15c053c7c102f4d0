import { expect, it } from 'vitest';
import { NodeWarnings } from '../../../node/platform/node-warnings.ts';

function open() {
  const logged: string[] = [];
  const warnings = new NodeWarnings({ info: () => logged.push('info'), warn: () => logged.push('warn') });
  return { warnings, logged };
}

it('keeps the latest warning for each code and subject, in a fixed order', () => {
  const { warnings } = open();
  warnings.set('limitsNotEnforced', 'first');
  warnings.set('isolationMissing', 'no bwrap', 'sandbox');
  warnings.set('isolationMissing', 'no runc', 'image');
  warnings.set('limitsNotEnforced', 'second');
  expect(warnings.list().map(({ detail }) => detail)).toEqual(['no runc', 'no bwrap', 'second']);
  warnings.set('isolationMissing', null, 'image');
  expect(warnings.list().map(({ detail }) => detail)).toEqual(['no bwrap', 'second']);
});

it('logs when a warning appears, changes or ends, but not when it is repeated', () => {
  const { warnings, logged } = open();
  for (const detail of [null, 'a', 'a', 'b', null, null]) warnings.set('limitsNotEnforced', detail);
  expect(logged).toEqual(['warn', 'warn', 'info']);
});

it('shortens a long detail', () => {
  const { warnings } = open();
  warnings.set('isolationMissing', 'x'.repeat(100_000));
  expect(warnings.list()[0]?.detail).toBe(`${'x'.repeat(999)}…`);
});
