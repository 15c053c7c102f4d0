import { expect, it } from 'vitest';
import { I1, jobId, R1, register, setProject, setQueue, submit, TestReplica } from '../../builders.ts';

const GIB = 2 ** 30;

it.each([
  ['the queue default may use at most 2', 'resources.cpu', setQueue('default', { limits: { cpuMilli: 2000 } })],
  [
    'each project in the queue default may use at most 2',
    'resources.cpu',
    setQueue('default', { projectLimits: { cpuMilli: 2000 } }),
  ],
  [`the project team may use at most ${GIB}`, 'resources.memory', setProject('team', { limits: { memoryBytes: GIB } })],
] as const)('a job that must be feasible is refused because %s', (reason, field, limit) => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 }, register(R1, I1));
  const resources = { cpu: 2.5, memory: 2 * GIB };
  const job = (n: number, spec: object) => submit(n, { spec: { project: 'team/web', resources, ...spec } });
  expect(replica.local(job(1, { infeasible: 'refuse' }))).toMatchObject([{ ok: true }]);
  replica.local(limit);
  const refused = expect.objectContaining({ code: 'infeasible', field, message: expect.stringContaining(reason) });
  expect(replica.local(job(2, { infeasible: 'refuse' }), job(3, {}))).toEqual([refused, expect.anything()]);
  expect(replica.job(3)).toMatchObject({ id: jobId(3), state: 'queued' });
});
