import { expect, it } from 'vitest';
import { levelOfSpec } from '../../../src/jobs/spec-level.ts';

it.each([
  [{ inputs: { folders: ['a'] } }, 1],
  [{ inputs: { writable: true } }, 2],
  [{ commandLine: true }, 2],
])('a spec with %j needs level %i', (fields, level) => {
  expect(levelOfSpec({ command: ['true'], ...fields })).toBe(level);
});
