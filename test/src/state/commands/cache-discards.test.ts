import { expect, it } from 'vitest';
import { FEATURES } from '../../../../src/base/features.ts';
import type { Command } from '../../../../src/state/index.ts';
import { LIMIT, lower } from '../../../tooling/shared-limits/contest.ts';
import { Teams } from '../../../tooling/shared-limits/state-contests.ts';

const discard = (project: string): Command => ({ kind: 'discardBuildCache', project });

it('gives each discard a higher index, which outlasts the settings of the project and a restart', () => {
  const teams = new Teams();
  const indexOf = (): number => teams.replica.state.cacheDiscards.get('web')?.index ?? 0;
  teams.as('web', discard('web'));
  const first = indexOf();
  teams.as('web', discard('web'));
  teams.replica.local({ kind: 'deleteProject', name: 'web' });
  teams.replica.reload();
  expect(first).toBeGreaterThan(0);
  expect(indexOf()).toBeGreaterThan(first);
});

it('refuses the maintainer of another project', () => {
  expect(new Teams().as('shop', discard('web'))).toMatchObject({ ok: false, code: 'forbidden' });
});

it('is refused below its level', () => {
  expect(new Teams(FEATURES.cacheDiscards - 1).as('web', discard('web'))).toMatchObject({ ok: false });
});

it('keeps room for other teams, and for a second discard, while one team invents projects', () => {
  lower('cacheDiscards');
  const teams = new Teams();
  const flood = Array.from({ length: 2 * LIMIT }, (_, n) => teams.as(`team-a/p${n}`, discard(`team-a/p${n}`)));
  expect(flood.at(-1)).toMatchObject({ ok: false, code: 'tooManyRequests' });
  expect(teams.as('team-a/p0', discard('team-a/p0'))).toEqual({ ok: true });
  expect(teams.as('team-b', discard('team-b'))).toEqual({ ok: true });
});
