import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Driver } from '../../../../node/pools/driver.ts';
import { slurmEngine } from '../../../../node/pools/engines.ts';
import { openDriver, sbatchArguments } from '../../../../node/pools/slurm/driver.ts';
import { quote } from '../../../../src/base/text.ts';
import { slurmOptions } from '../../../../src/pools/driver-settings.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import { NEVER, programContext, programFolder, REQUEST } from '../program-context.ts';

/** For answers that the Slurm of test/engines does not give. */
async function driverWith(program: string, script: string, engine = {}, options = {}): Promise<Driver> {
  const folder = await programFolder();
  writeFileSync(join(folder, program), `#!/bin/sh\n${script}`, { mode: 0o755 });
  return openDriver(
    programContext(folder, options, slurmEngine.parse({ env: { PATH: folder }, outputFolder: null, ...engine })),
  );
}

it('lists only its own jobs, each name once, and takes an unknown state for running', async () => {
  const lines = [
    '1|RUNNING|quorate:cluster:ci:ci-1|None',
    '2|FAILED|quorate:cluster:ci:ci-1|NonZeroExitCode',
    '3|NEW_STATE|quorate:cluster:ci:ci-2|None',
    '4|PREEMPTED|quorate:cluster:ci:ci-3|None',
    '5|RUNNING|quorate:other:ci:ci-4|None',
    '6|RUNNING|quorate:cluster:ci-2:ci-2-1|None',
    '7_[1-9]|PENDING|analysis|Priority',
  ];
  const driver = await driverWith('squeue', `echo ${quote(lines.join('\n'))}`);
  expect((await driver.list(NEVER)).toSorted((a, b) => a.id.localeCompare(b.id))).toEqual([
    { id: '1', name: 'ci-1', state: 'running' },
    { id: '3', name: 'ci-2', state: 'running', message: 'Slurm job 3 is NEW_STATE' },
    { id: '4', name: 'ci-3', state: 'ended', message: 'Slurm job 4 is PREEMPTED' },
  ]);
});

it.each([
  ['was cut off', "printf '1|RUNNING|quorate:cluster:ci:ci-1|None\\n2|RUNNING|quor'"],
  ['has another format', "echo '1 short quorate: ci R 0:10'"],
  ['has a damaged line', "echo '1|RUNNING|analysis|None'; echo 'RUNNING|quorate:cluster:ci:ci-1|None'"],
  ['is empty after an error', "echo 'slurm_load_jobs error: Unable to contact slurm controller' >&2"],
])('refuses a list that %s', async (_, script) => {
  await expect((await driverWith('squeue', script)).list(NEVER)).rejects.toMatchObject({ kind: 'unreachable' });
});

it('accepts an empty list, and a line break in the name of another job', async () => {
  for (const script of [':', "echo '1|RUNNING|first'; echo 'second|None'"])
    expect(await (await driverWith('squeue', script)).list(NEVER)).toEqual([]);
});

it.each([
  ['PartitionTimeLimit', 'short', 'refused'],
  ['PartitionTimeLimit', 'short,long', 'shortage'],
  ['QOSMaxWallDurationPerJobLimit', 'short', 'refused'],
  ['QOSMaxJobsPerUserLimit', 'short', 'shortage'],
  ['JobHeldAdmin', 'short', 'shortage'],
  ['Priority', 'short', undefined],
])('gives a job that waits for %s in %s the problem %s', async (reason, partition, problem) => {
  const driver = await driverWith('squeue', `echo '1|PENDING|quorate:cluster:ci:ci-1|${reason}'`, {}, { partition });
  expect((await driver.list(NEVER)).map((machine) => machine.problem)).toEqual([problem]);
});

it.each([{ sbatchArguments: ['--clusters=serial'] }, { sbatchArguments: ['--cluster=a', '--cluster=serial'] }])(
  'lists and cancels in the cluster of %j',
  async (engine) => {
    const script = 'case "$*" in *--clusters=serial*) ;; *) exit 1; esac';
    await expect((await driverWith('squeue', script, engine)).list(NEVER)).resolves.toEqual([]);
    await (await driverWith('scancel', script, engine)).stop({ id: '1', name: 'ci-1' }, NEVER);
  },
);

/** As sbatch.c prints the texts of slurm_errno.c. */
const FAILED = 'sbatch: error: Batch job submission failed:';
const POLICY = `${FAILED} Job violates accounting/QOS policy (job submit limit, user's size and/or time limits)`;

it.each([
  ['shortage', `sbatch: error: QOSMaxSubmitJobPerUserLimit\n${POLICY}`],
  ['shortage', `${FAILED} MaxJobCount limit reached`],
  ['shortage', `${FAILED} System submissions disabled`],
  ['refused', `sbatch: error: QOSMaxWallDurationPerJobLimit\n${POLICY}`],
  ['refused', `${FAILED} Time limit specification required, but not provided`],
  ['refused', `${FAILED} Invalid account or account/partition combination specified`],
  ['unreachable', `${FAILED} Socket timed out on send/recv operation`],
  ['unreachable', `${FAILED} Unexpected message received`],
  ['unreachable', 'something new'],
])('fails as %s after "%s"', async (kind, words) => {
  const driver = await driverWith('sbatch', `echo ${quote(words)} >&2; exit 1`);
  await expect(driver.start(REQUEST, NEVER)).rejects.toMatchObject({ kind, message: words.replace('\n', ' | ') });
});

it("asks for the machine's GPUs unless gres names them", () => {
  const settings = { machine: { total: { ...ZERO, gpu: 2 }, labels: {} }, lifetimeMs: 61_000 };
  expect(sbatchArguments(settings, {})).toEqual(expect.arrayContaining(['--gres=gpu:2', '--time=2']));
  const named = sbatchArguments(settings, { gres: 'gpu:a100:2', account: 'physics', qos: 'low' });
  expect(named.slice(-3)).toEqual(['--gres=gpu:a100:2', '--account=physics', '--qos=low']);
});

it.each(['partition', 'account', 'qos', 'constraint', 'gres'])('accepts only one word as %s', (field) => {
  for (const value of ['', '--wrap', 'a b', 'a\nb'])
    expect(slurmOptions.safeParse({ [field]: value }).success).toBe(false);
});
