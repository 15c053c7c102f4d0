import { expect, it } from 'vitest';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { Caller } from '../../../../src/state/access/permissions.ts';
import { capacityFor } from '../../../../src/state/admission/capacity-for.ts';
import { amounts, createGroup, groupId, I1, I2, R1, R2, register, submit, TestReplica } from '../../builders.ts';

const grants = [{ projects: ['team'], scopes: ['jobs:write' as const] }];
const TEAM: Caller = { kind: 'token', id: 'token:team', token: null, scopes: [], grants, until: null };
const WORKER: JobSpec = { command: ['sh'], project: 'team', resources: { cpu: 2 } };

it('counts only the runners that the limits of the caller allow', () => {
  const replica = TestReplica.founded();
  const labels = { os: 'linux', arch: 'amd64' };
  const total = amounts({ cpuMilli: 5000 });
  replica.system(register(R1, I1, total, labels));
  expect(capacityFor(replica.state, TEAM, WORKER)).toMatchObject({ code: 'infeasible', field: 'isolation' });
  replica.system(register(R2, I2, total, { ...labels, 'isolation.sandbox': 'yes' }));
  expect(capacityFor(replica.state, TEAM, WORKER)).toEqual({
    platforms: [{ ...labels, runners: 1, jobs: 2 }],
    restarting: [],
    needsRestart: false,
  });
  expect(capacityFor(replica.state, TEAM, { ...WORKER, project: 'other' })).toMatchObject({ code: 'forbidden' });
});

it('reports the devices, and whether others wait who could use them', () => {
  const replica = TestReplica.founded();
  const labels = { 'isolation.sandbox': 'yes', 'device/android/0': 'abi=x86' };
  replica.system(register(R1, I1, amounts({ cpuMilli: 5000, custom: { android: 1000 } }), labels));
  const wanted = { project: 'team', resources: { custom: { android: 1 } } };
  const own = { ...WORKER, ...wanted, group: groupId(1) };
  replica.local(createGroup(1, { project: 'team' }));
  [own, WORKER, { ...wanted, priority: 1 }, { ...wanted, constraints: ['os == plan9'] }].forEach((spec, at) =>
    replica.local(submit(at + 1, { spec })),
  );
  expect(replica.state.queue.size).toBe(4);
  expect(capacityFor(replica.state, TEAM, own)).toMatchObject({
    platforms: [{ devices: [{ abi: 'x86' }], contended: false }],
  });
  replica.local(submit(5, { spec: wanted }));
  expect(capacityFor(replica.state, TEAM, own)).toMatchObject({ platforms: [{ contended: true }] });
});
