import { describe, expect, it } from 'vitest';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { explainJobState } from '../../../src/scheduling/explain.ts';
import { amounts, I1, I2, jobId, R1, R2, register, submit, TestReplica } from '../builders.ts';

/** Two runners: one with four processors and two licenses, one with a GPU. */
function cluster(): TestReplica {
  const replica = TestReplica.founded();
  replica.system(
    register(R1, I1, amounts({ custom: { license: 2000 } }), { os: 'linux', pool: 'spot' }),
    register(R2, I2, amounts({ cpuMilli: 2000, gpu: 1 }), { os: 'linux' }),
  );
  return replica;
}

const refused = (message: string, field?: string) =>
  field === undefined ? { ok: false, code: 'infeasible', message } : { ok: false, code: 'infeasible', message, field };

const IMPOSSIBLE: readonly (readonly [Partial<JobSpec>, ReturnType<typeof refused>])[] = [
  [
    { resources: { cpu: 64 } },
    refused('none of the 2 runners has enough: the job requests 64, and the largest has 4', 'resources.cpu'),
  ],
  [
    { resources: { memory: '1TiB' } },
    refused(
      `none of the 2 runners has enough: the job requests ${2 ** 40}, and the largest has ${2 ** 33}`,
      'resources.memory',
    ),
  ],
  [
    { resources: { custom: { license: 2.5 } } },
    refused(
      'none of the 2 runners has enough: the job requests 2.5, and the largest has 2',
      'resources.custom.license',
    ),
  ],
  [
    { resources: { custom: { gpu: 1 } } },
    refused('none of the 2 runners has enough: the job requests 1, and the largest has 0', 'resources.custom.gpu'),
  ],
  [
    { constraints: ['os == linux', 'arch in (riscv, arm64)'] },
    refused('none of the 2 runners meets arch in (riscv, arm64)', 'constraints[1]'),
  ],
  [{ resources: { cpu: 3, gpu: 1 } }, refused('none of the 2 runners meets all requirements of the job together')],
  [
    { resources: { gpu: 1 }, constraints: ['pool == spot'] },
    refused('none of the 2 runners meets all requirements of the job together'),
  ],
];

describe('a job that no runner could ever run', () => {
  it('is refused with sizes that have units, from level 6', () => {
    const replica = cluster();
    replica.system({ kind: 'raiseLevel', level: 6 });
    const [result] = replica.local(submit(1, { spec: { resources: { memory: '1TiB' }, infeasible: 'refuse' } }));
    expect(result).toMatchObject({ message: expect.stringMatching(/requests 1TiB, and the largest has 8GiB$/) });
  });

  it.each(IMPOSSIBLE)('is refused with the reason when its spec asks for that: %j', (spec, refusal) => {
    const replica = cluster();
    expect(replica.local(submit(1, { spec: { ...spec, infeasible: 'refuse' } }))).toEqual([refusal]);
    expect(replica.state.jobs.size).toBe(0);
  });

  it.each(IMPOSSIBLE)('is queued otherwise, and its explanation shows that no runner is able: %j', (spec) => {
    const replica = cluster();
    expect(replica.local(submit(1, { spec }))).toMatchObject([{ ok: true }]);
    expect(explainJobState(replica.state, jobId(1))).toMatchObject({
      state: 'queued',
      runners: 2,
      able: 0,
      fitting: 0,
    });
  });

  it('is any job while there is no runner', () => {
    const replica = TestReplica.founded();
    const [result] = replica.local(submit(1, { spec: { infeasible: 'refuse' } }));
    expect(result).toMatchObject({ ok: false, code: 'infeasible' });
  });

  it('is not a job that fits on a runner that is full, draining or lost', () => {
    const replica = cluster();
    const spec = { resources: { cpu: 4 }, infeasible: 'refuse' } as const;
    replica.local(submit(1, { spec, placement: { runner: R1, incarnation: I1 } }));
    expect(replica.job(1).state).toBe('assigned');
    replica.local({ kind: 'drainRunner', runner: R1, mode: 'drain' }, submit(2, { spec }));
    replica.system({ kind: 'loseRunner', runner: R1, incarnation: I1 });
    replica.local(submit(3, { spec }));
    for (const n of [2, 3])
      expect(explainJobState(replica.state, jobId(n))).toMatchObject({ state: 'queued', able: 1 });
    replica.system({ kind: 'forgetNode', node: R1 });
    expect(replica.local(submit(4, { spec }))).toMatchObject([{ ok: false, code: 'infeasible' }]);
  });

  it('is refused again under the same key, until a runner could run it', () => {
    const replica = cluster();
    const idempotency = { key: 'k', bodyHash: 'h' };
    const spec = { resources: { cpu: 8 }, infeasible: 'refuse' } as const;
    expect(replica.local(submit(1, { spec, idempotency }))).toMatchObject([{ ok: false }]);
    replica.system(register(R2, I1, amounts({ cpuMilli: 8000 })));
    expect(replica.local(submit(2, { spec, idempotency }))).toMatchObject([{ ok: true, job: jobId(2) }]);
  });
});
