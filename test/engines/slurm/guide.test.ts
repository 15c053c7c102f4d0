import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { firstExample, runExample } from '../../support/pools/first-job.ts';
import { SCENARIO } from '../../support/pools/scenario.ts';

const { SLURM_CONF } = process.env;

it("runs the guide's first example", SCENARIO, async () => {
  expect(await runExample(firstExample('pools/slurm.md'), { SLURM_CONF })).toMatch(/^localhost$/m);
});

it('gives jobs different GPUs of the allocation and the set-up, and nothing of the member', SCENARIO, async () => {
  execFileSync('sbatch', ['--job-name=other', '--gres=gpu:1', '--mem=1M', '--output=/dev/null', '--wrap=sleep 600']);
  onTestFinished(() => void execFileSync('scancel', ['--name=other']));
  const setup = 'export LD_LIBRARY_PATH=/opt/lib HUB_TOKEN=private';
  const output = await runExample(
    `echo '${JSON.stringify({ engines: { slurm: { kind: 'slurm', setup, listInterval: '1s' } } })}' >config.json
ulimit -St 5000
quorate up --bootstrap --no-runner --config config.json
export QUORATE_TOKEN=$(cat ~/.local/state/quorate/admin.token)
echo '{driver: {kind: slurm}, machine: {cpu: 2, memory: 1GiB, gpu: 2}, url: "http://127.0.0.1:8750", max: 1}' | quorate pool set gpu -
meet='echo "gpu $CUDA_VISIBLE_DEVICES"; touch $0; until [ -e $1 ]; do sleep 0.1; done'
(quorate run --gpu 1 -- sh -c "$meet" ~/a ~/b & quorate run --gpu 1 -- sh -c "$meet" ~/b ~/a; wait)
quorate run -- sh -c 'env; echo "time $(ulimit -t)"'`,
    { SLURM_CONF, SLURM_OF_MEMBER: 'private', OF_MEMBER: 'private' },
  );
  const lines = ['gpu 1', 'gpu 2', 'CUDA_VISIBLE_DEVICES=-1', 'LD_LIBRARY_PATH=/opt/lib', 'time unlimited'];
  expect(output.split('\n')).toEqual(expect.arrayContaining(lines));
  expect(output).not.toMatch(/private|SLURM_/);
});
