import { describe, expect, it } from 'vitest';
import { machineRequest } from '../../../../node/server/pools/machine-request.ts';
import { checkPoolFile, toPoolSettings } from '../../../../src/pools/settings.ts';
import { POOL_FILE } from '../../../src/machine-builders.ts';

function argumentsOf(some: object): string {
  const settings = toPoolSettings(checkPoolFile({ ...POOL_FILE, idleTime: '5m', ...some }));
  return machineRequest(settings, {
    name: 'ci-a',
    token: 'secret',
    urls: ['http://a', 'http://b'],
  }).workerArguments.join(' ');
}

describe('the arguments of a worker', () => {
  it('contain what its pool declares, and no token', () => {
    const devices = ['phone,env.SERIAL=1'];
    const machine = { cpu: 0.5, memory: '1GB', gpu: 1, labels: { zone: 'a' }, devices, isolation: ['sandbox'] };
    expect(argumentsOf({ machine, lifetime: '2h', jobsPerMachine: 3 })).toBe(
      '--url http://a,http://b --name ci-a --cpu 0.5 --memory 1000000000B --gpu 1 --device phone,env.SERIAL=1 --label zone=a ' +
        '--isolation sandbox --deadline 2h --max-jobs 3 --idle-exit 15m --unreachable-exit 5m',
    );
  });

  it('allow privileged services if a pool with images does', () => {
    const machine = { ...POOL_FILE.machine, privileged: true };
    expect(argumentsOf({ machine: { ...machine, isolation: ['sandbox', 'image'] } })).toContain('--privileged');
    expect(() => argumentsOf({ machine })).toThrow('needs "image" in machine.isolation');
  });

  it('do not replace the platform of its machine', () => {
    const machine = { ...POOL_FILE.machine, labels: { os: 'linux', arch: 'arm64', archive: 'yes' } };
    expect(argumentsOf({ machine }).match(/--label \S+/g)).toEqual(['--label archive=yes']);
  });

  it.each([{ min: 1 }, { spare: 1 }])('do not end an idle machine that %o keeps', (some) => {
    expect(argumentsOf(some)).not.toContain('--idle-exit');
  });
});
