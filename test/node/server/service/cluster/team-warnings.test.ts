import { expect, it } from 'vitest';
import { teamWarnings } from '../../../../../node/server/service/cluster/team-warnings.ts';
import type { Grant } from '../../../../../src/access/grants.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import { amounts, I1, LOCAL, R1, register, TestReplica } from '../../../../src/builders.ts';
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
