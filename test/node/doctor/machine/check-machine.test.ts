import { expect, it } from 'vitest';
import { spaceFinding, syncFinding } from '../../../../node/doctor/machine/check-machine.ts';
import { lineOf } from '../../../support/doctor.ts';

const GIB = 2 ** 30;

it('judges free space by the limits at which a node ends jobs and removes images', () => {
  const statusAt = (free: number) => spaceFinding('/data', { free, total: 100 * GIB }).status;
  expect([0.2, 3, 5].map((free) => statusAt(free * GIB))).toEqual(['problem', 'warning', 'ok']);
});

it('judges the time of a sync by the election timeout, and proposes one that is long enough', () => {
  expect([2, 50, 250].map((ms) => syncFinding(ms, 400).status)).toEqual(['ok', 'warning', 'problem']);
  expect(lineOf(syncFinding(250, 400))).toMatch(/--election 3s$/);
  expect(syncFinding(250, 3_000).status).toBe('warning');
});
