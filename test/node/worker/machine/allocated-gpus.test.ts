import { expect, it } from 'vitest';
import { allocatedGpus, sharedGpus } from '../../../../node/worker/machine/allocated-gpus.ts';

const CUDA = 'CUDA_VISIBLE_DEVICES';
const ROCR = 'ROCR_VISIBLE_DEVICES';
const NVIDIA = 'NVIDIA_VISIBLE_DEVICES';
const TWO = { gpu: 2, devices: [] };

it.each([
  [{ [CUDA]: '3,5,6', SLURM_JOB_GPUS: '3,5,6' }, CUDA, ['3', '5'], ['3', '5']],
  [{ [CUDA]: '0,1', SLURM_JOB_GPUS: '1,2' }, CUDA, ['0', '1'], ['1', '2']],
  [{ [ROCR]: '2,3' }, ROCR, ['2', '3'], ['2', '3']],
  [{ [ROCR]: '2,3', [CUDA]: '0,1' }, CUDA, ['0', '1'], ['2', '3']],
  [{ [NVIDIA]: 'GPU-a,MIG-b' }, CUDA, ['GPU-a', 'MIG-b'], ['GPU-a', 'MIG-b']],
  [{ [NVIDIA]: '4,5' }, CUDA, ['0', '1'], [0, 1]],
  [{ [CUDA]: '3' }, CUDA, ['3'], ['3']],
  [{ [CUDA]: 'NoDevFiles' }, CUDA, [], []],
  [{ SLURM_JOB_ID: '1' }, CUDA, [], []],
])('divides %j by %s into %j, and %j for containers', (variables, name, ids, names) => {
  const { gpu, gpus, gpuVariables } = allocatedGpus(variables, TWO, 'pool');
  expect(gpus?.map(({ env }) => env)).toEqual(ids.map((id) => ({ [name]: id })));
  expect(gpu).toEqual(ids.length);
  expect(gpus?.map(({ cdi }) => cdi)).toEqual(names);
  expect(gpuVariables?.[name]).toBe('-1');
});

it('lets jobs share an allocation that is not divided', () => {
  expect(allocatedGpus({ [CUDA]: '3' }, { ...TWO, gpu: 0 }, 'operator')).toEqual({});
  expect(sharedGpus({ [CUDA]: '3', [ROCR]: '', HOME: '/' })).toEqual({ gpuVariables: { [CUDA]: '3', [ROCR]: '' } });
  expect(sharedGpus({})).toEqual({});
});

it('only counts GPUs that are unknown, or declared as devices', () => {
  expect(allocatedGpus({}, TWO, 'operator')).toEqual({});
  expect(allocatedGpus({}, { gpu: 1, devices: [{ kind: 'card', labels: {}, env: { [CUDA]: '0' } }] }, 'pool')).toEqual(
    {},
  );
});
