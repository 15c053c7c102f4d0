import { expect, it } from 'vitest';
import { levelOfSpec } from '../../../src/jobs/spec-level.ts';

it.each([
  [{ inputs: { folders: ['a'] } }, 1],
  [{ inputs: { writable: true } }, 2],
  [{ commandLine: true }, 2],
  [{ cancelGracePeriod: '5m' }, 3],
  [{ image: 'app', services: [{ image: 'db', alias: 'a' }] }, 2],
  [{ image: 'app', services: [{ image: 'db' }, { image: 'db', aliases: ['a'] }] }, 3],
])('a spec with %j needs level %i', (fields, level) => {
  expect(levelOfSpec({ command: ['true'], ...fields })).toBe(level);
});
