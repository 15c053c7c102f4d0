import { expect, it } from 'vitest';
import { addableMachines, layOut, poolsOfDevices } from '../../../../../layers/test-runs/run/workers/lay-out.ts';
import type { RunnerView } from '../../../../../src/api/views/views.ts';

const runner = (cpu: number, labels: object, state = 'ready') =>
  ({
    state,
    labels: { os: 'linux', arch: 'amd64', ...labels },
    total: { cpu, memory: 4e9, custom: {} },
  }) as unknown as RunnerView;
const RUNNERS = [
  runner(2, { arch: 'arm64' }),
  runner(4, { db: '15' }),
  runner(3, { db: '16' }),
  runner(64, { db: '17' }, 'lost'),
  { ...runner(64, { db: '18' }), worker: { name: 'host', pool: 'ci', projects: ['other'], token: 't' } },
];

it.each([
  [[], {}, [['', 7]]],
  [[], { cpu: 2 }, [['', 3]]],
  [[], { memory: '3G' }, [['', 2]]],
  [[], { constraints: ['arch == arm64'] }, [['', 2]]],
  [
    ['arch'],
    {},
    [
      ['arm64', 2],
      ['amd64', 7],
    ],
  ],
  [
    ['db'],
    { count: 1 },
    [
      ['15', 1],
      ['16', 1],
    ],
  ],
])('pools by %j with %j have these workers: %j', (poolBy, options, expected) => {
  expect(layOut(RUNNERS, { poolBy, workers: options }).sets.map(({ pool, workers }) => [pool, workers])).toEqual(
    expected,
  );
});

it('keeps the workers of a pool on its runners and on one platform', () => {
  expect(layOut(RUNNERS, { poolBy: ['db'], workers: {} }).sets[1]!.constraints).toEqual([
    'os == linux',
    'arch == amd64',
    'db == 16',
  ]);
});

it('plans workers for the machines that the cluster can add, whose platform may be unknown', () => {
  const pools = [{ name: 'ci', machines: 3, labels: { pool: 'ci' }, total: runner(2, {}).total }];
  const machines = addableMachines([{ os: '', arch: '', runners: 0, jobs: 6, pools }]);
  expect(layOut(machines, { poolBy: [], workers: {} }).sets).toEqual([{ pool: '', constraints: [], workers: 6 }]);
});

it('plans workers only for the devices that meet the constraints', () => {
  const chips = { 'device/board/0': 'chip=a', 'device/board/1': 'chip=b', 'device/board/2': 'chip=b' };
  const runners = [runner(4, { ...chips, 'device/assigned': 'yes' })];
  const workers = { device: 'board', constraints: ['chip == b'] };
  expect(layOut(runners, { poolBy: [], workers }).sets).toMatchObject([{ workers: 2 }]);
  expect(layOut(runners, { poolBy: ['chip'], workers })).toMatchObject({ pools: ['b'], sets: [{ workers: 2 }] });
});

it('refuses a number of workers for pools of devices', () => {
  expect(() => layOut(RUNNERS, { poolBy: ['abi'], workers: { device: 'android', count: 1 } })).toThrow('--workers');
});

it('refuses pools by a label that no runner has', () => {
  expect(() => layOut(RUNNERS, { poolBy: ['gpu'], workers: {} })).toThrow('the labels gpu');
});

it('knows the pools of APKs that a restarting worker has devices for', () => {
  const labels = { 'device/android/0': 'os-version=34,serial=a', 'device/android/1': 'os-version=30,serial=b' };
  const request = {
    poolBy: ['os-version'],
    workers: { device: 'android' },
    usesSerial: (serial?: string) => serial === 'a',
  };
  expect(poolsOfDevices([runner(2, labels)], request)).toEqual(['34']);
});
