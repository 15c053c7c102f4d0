import { describe, expect, it } from 'vitest';
import {
  clockWarnings,
  teamWarnings,
  workerWarnings,
} from '../../../../../node/server/service/cluster/cluster-warnings.ts';
import type { Grant } from '../../../../../src/access/grants.ts';
import { makeWorkerCredential } from '../../../../../src/access/worker-credential.ts';
import type { NodeId, TokenId } from '../../../../../src/base/ids.ts';
import type { Command } from '../../../../../src/state/index.ts';
import { LATEST_LEVEL } from '../../../../../src/state/tables/cluster-level.ts';
import { amounts, createToken, I1, LOCAL, R1, register, TestReplica } from '../../../../src/builders.ts';
import { announceEngines, setPool } from '../../../../src/machine-builders.ts';

const EXPIRY = 1000;

function clusterWith(isolation: string): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 3 });
  replica.system(register(R1, I1, amounts(), { [`isolation.${isolation}`]: 'yes' }));
  return replica;
}

function warningsFor({ state }: TestReplica, some: Partial<Grant> = {}, now = 0): string {
  const id = 't' as TokenId;
  const grants: Grant[] = [{ projects: ['team/*'], scopes: ['jobs:write'], ...some }];
  state.tokens.set(id, { id, name: id, hash: '', scopes: [], grants, expiresAt: EXPIRY });
  return teamWarnings(state, now)
    .map(({ detail }) => detail)
    .join('\n');
}

it('says what workers of an earlier version prevent', () => {
  const replica = clusterWith('process');
  const { state } = replica;
  expect(workerWarnings(state)).toEqual([]);
  const pool = 'pool' as TokenId;
  const { id: runner, hash } = makeWorkerCredential(new Uint8Array(32));
  replica.local({ ...createToken(pool, []), workers: { pool } } as Command);
  replica.system(
    { kind: 'admitWorker', token: pool, hash, name: 'old' },
    { kind: 'registerWorker', runner, incarnation: I1, total: amounts(), labels: { 'quorate.level': '4' } },
  );
  expect(workerWarnings(state)[0]?.detail).toContain('1 worker, so the level does not rise by itself');
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  expect(workerWarnings(state)[0]?.detail).toContain('1 worker, so jobs with newer fields do not run there');
});

it('warns if no runner that a team may use has its isolation', () => {
  expect(warningsFor(clusterWith('process'))).toContain('"sandbox", and no runner or pool offers it:');
  expect(warningsFor(clusterWith('sandbox'), { isolation: ['image'] })).toContain('"image"');
  expect(warningsFor(clusterWith('sandbox'), { pools: ['gpu'] })).toContain('for their projects and pools');
  expect(warningsFor(clusterWith('sandbox'))).toBe('');
});

it('ignores tokens that only read, allow processes or have expired', () => {
  expect(warningsFor(clusterWith('process'), { scopes: ['jobs:read'] })).toBe('');
  expect(warningsFor(clusterWith('process'), { isolation: ['sandbox', 'process'] })).toBe('');
  expect(warningsFor(clusterWith('process'), {}, EXPIRY)).toBe('');
});

it('counts a pool without machines for the projects that it serves', () => {
  const replica = clusterWith('process');
  replica.system(announceEngines(R1));
  const pool = setPool({ projects: ['team/a'], machine: { cpu: 1, memory: '1GiB', isolation: ['sandbox'] } });
  expect(replica.propose(LOCAL, [pool])).toMatchObject([{ ok: true }]);
  expect(warningsFor(replica)).toBe('');
  expect(warningsFor(replica, { projects: ['other'] })).toContain('"sandbox"');
});

const NOW = Date.UTC(2030, 0, 1);

describe('a wrong clock', () => {
  const HOUR = 3_600_000;

  it.each([
    ['of one of three members', { a: 0, b: HOUR, c: 400 }, 0, [['b', 'the clock of b is 1h ahead of']]],
    ['of the member that is asked', { a: -HOUR, b: 0, c: 0 }, 0, [['a', 'the clock of a is 1h behind']]],
    ['in the past', { a: 0, b: 0 }, HOUR, [[null, 'the time of the cluster is 1h ahead of']]],
    ['nowhere', { a: 0, b: 900 }, 900, []],
  ])('%s is reported', (_name, ahead, logged, expected) => {
    const clocks = new Map(Object.entries(ahead).map(([id, ms]) => [id as NodeId, NOW + ms]));
    const warnings = clockWarnings(clocks, NOW + logged);
    expect(warnings.map(({ member, detail }) => [member, detail])).toEqual(
      expected.map(([member, detail]) => [member, expect.stringContaining(detail ?? '')]),
    );
  });
});
