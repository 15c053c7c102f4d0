import { expect, it } from 'vitest';
import { withEstimates } from '../../../../../layers/bazel/grpc/translation/estimates.ts';
import { specOfPlatform } from '../../../../../layers/bazel/grpc/translation/platform.ts';

function specOf(platform: Readonly<Record<string, string>>) {
  return specOfPlatform(withEstimates(Object.entries(platform).map(([name, value]) => ({ name, value }))));
}

it.each([
  [{ EstimatedComputeUnits: '2' }, { resources: { cpu: 2, memory: '5000000000' } }],
  [{ EstimatedComputeUnits: '2', estimatedcpu: '500m' }, { resources: { cpu: 0.5, memory: '5000000000' } }],
  [{ EstimatedMemory: '1.5GB', EstimatedFreeDiskBytes: '1k' }, { resources: { memory: '1610612736', disk: '1024' } }],
  [{ EstimatedCPU: '4', cpu: '2', EstimatedMemory: '' }, { resources: { cpu: 2 } }],
  [{ Pool: 'gpu' }, { constraints: ['pool == gpu'] }],
  [{ Pool: 'default' }, {}],
  [{ pool: 'default' }, { constraints: ['pool == default'] }],
])('translates %j', (platform, spec) => expect(specOf(platform)).toEqual(spec));

it('refuses a value that is no amount', () => {
  expect(() => specOf({ EstimatedMemory: 'much' })).toThrow('EstimatedMemory is "much", but must be an amount');
});
