import { expect, it } from 'vitest';
import { RUNNER_LABEL } from '../../../../src/resources/constraint.ts';
import { I1, I2, R1, R2, register, submit, TestReplica } from '../../builders.ts';

function cluster(level = 3) {
  const replica = TestReplica.founded();
  replica.system(
    { kind: 'raiseLevel', level },
    register(R1, I1, undefined, { [RUNNER_LABEL]: R1, pool: 'a' }),
    register(R2, I2, undefined, { [RUNNER_LABEL]: R2, pool: 'b' }),
  );
  return replica;
}

it('keeps a job off an avoided runner, also if it was proposed for it', () => {
  const replica = cluster();
  replica.local(submit(1, { spec: { avoidRunners: [R1] }, placement: { runner: R1, incarnation: I1 } }));
  expect(replica.job(1)).toMatchObject({ state: 'queued', spec: { constraints: [`runner.id != ${R1}`] } });
});

it.each([
  ['all runners are avoided', { avoidRunners: [R1, R2] }],
  ['the others do not meet its constraints', { avoidRunners: [R1], constraints: ['pool == a'] }],
])('uses an avoided runner if %s', (_, spec) => {
  const replica = cluster();
  replica.local(submit(1, { spec, placement: { runner: R1, incarnation: I1 } }));
  expect(replica.job(1)).toMatchObject({ state: 'assigned' });
});

it('uses an avoided runner if the others take no jobs', () => {
  const replica = cluster();
  replica.local({ kind: 'drainRunner', runner: R2, mode: 'drain' });
  replica.local(submit(1, { spec: { avoidRunners: [R1] }, placement: { runner: R1, incarnation: I1 } }));
  expect(replica.job(1)).toMatchObject({ state: 'assigned' });
});

it('refuses a malformed list, and any list below level 3', () => {
  expect(cluster().local(submit(1, { spec: { avoidRunners: 5 as never } }))).toMatchObject([
    { code: 'invalidRequest' },
  ]);
  expect(cluster(2).local(submit(1, { spec: { avoidRunners: [R1] } }))).toMatchObject([{ ok: false }]);
});
