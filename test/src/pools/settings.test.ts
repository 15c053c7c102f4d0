import { expect, it } from 'vitest';
import { checkPoolFile, toPoolFile, toPoolSettings } from '../../../src/pools/settings.ts';
import { POOL_FILE } from '../machine-builders.ts';

const { machine } = POOL_FILE;
const settingsOf = (some: object) => toPoolSettings(checkPoolFile({ ...POOL_FILE, ...some }));
const pod = (spec: object) => ({ driver: { kind: 'kubernetes', image: 'x', template: { spec } } });

it.each([
  { kind: 'local' },
  { kind: 'slurm', engine: 'campus', partition: 'p' },
  { kind: 'nomad', tokenSecret: 'TOKEN' },
  { kind: 'ec2', region: 'eu-west-1', launchTemplate: 'worker' },
  { kind: 'fleeting' },
  { kind: 'command', parameters: { zone: 1 } },
  pod({ nodeSelector: { a: 'b' } }).driver,
])('writes the settings of $kind in a form that it reads as the same', (driver) => {
  const settings = settingsOf({
    driver,
    machine: {
      cpu: 0.5,
      memory: '1Gi',
      disk: '2G',
      custom: { seat: 2 },
      labels: { a: 'b' },
      isolation: ['sandbox'],
      devices: ['phone,env.ID=1'],
    },
    url: 'https://example.com/',
    periods: [{ days: ['fri', 'mon'], from: '8:30', to: '24:00', spare: 1 }],
    lifetime: '90m',
    spareFactor: 0.5,
  });
  expect(settings.machine).toMatchObject({
    total: { cpuMilli: 500, memoryBytes: 2 ** 30, diskBytes: 2e9, custom: { seat: 2000, phone: 1000 } },
    labels: { a: 'b', 'isolation.sandbox': 'yes', 'device/phone/0': '' },
  });
  expect(settings.periods).toEqual([{ days: [1, 5], from: 510, to: 0, timeZone: 'UTC', spare: 1 }]);
  expect(toPoolSettings(checkPoolFile(JSON.parse(JSON.stringify(toPoolFile(settings)))))).toEqual(settings);
});

it('keeps idle machines longer with Slurm, where new ones wait in a queue', () => {
  expect(settingsOf({}).idleMs).toBe(60_000);
  expect(settingsOf({ driver: { kind: 'slurm' } }).idleMs).toBe(300_000);
});

it('finds the secrets of a driver, but none in a template', () => {
  expect(settingsOf({ driver: { kind: 'command', parameters: { keySecret: 'KEY' } } }).driver.secrets).toEqual(['KEY']);
  expect(settingsOf(pod({ aSecret: 'OTHER' })).driver.secrets).toBeUndefined();
});

it.each([
  [{ max: undefined, maxx: 4 }, 'there is no field maxx; did you mean max?'],
  [{ max: undefined }, 'max: is required'],
  [{ machine: { memory: '1GiB' } }, 'machine.cpu: is required'],
  [{ max: '4' }, 'max: must be a number'],
  [{ max: 1.5 }, 'max: must be an integer'],
  [{ projects: 'team-a' }, 'projects: must be a list'],
  [{ idleTime: 30 }, 'idleTime: must be a duration with a unit, such as "90s"'],
  [{ idle_time: '1m' }, 'did you mean idleTime?'],
  [{ idleTimeout: '1m' }, 'did you mean idleTime?'],
  [{ machine: { cpu: 1, memroy: '1GiB' } }, 'machine.memroy; did you mean memory?'],
  [{ driver: { kind: 'slurm', partiton: 'p' } }, 'did you mean partition?'],
  [{ driver: { kind: 'local', partition: 'p' } }, /no field driver.partition$/],
  [{ driver: { kind: 'k8s' } }, 'driver.kind: must be one of local, kubernetes'],
  [{ driver: { kind: 'ec2', region: 'eu-west-1' } }, 'driver.image: must be set'],
  [{ min: 5 }, 'min: must not be above max'],
  [{ spareFactor: -1 }, 'spareFactor: '],
  [{ spareFactor: 50 }, 'spareFactor: '],
  [{ idleTime: 300 }, 'idleTime: '],
  [{ machine: { cpu: 1, memory: 4 } }, 'machine.memory: must be from'],
  [{ machine: { cpu: 1, memory: 'much' } }, 'machine.memory: '],
  [{ machine: { ...machine, labels: { pool: 'x' } } }, 'the worker sets itself'],
  [{ machine: { ...machine, devices: ['phone'] } }, 'machine.devices: must be a kind'],
  [{ url: 'https://user:password@example.com' }, 'url: must be a URL'],
  [{ ca: '/etc/ca.pem' }, 'ca: must be the text'],
  [{ periods: [{ from: '8:00', to: '9:00', timeZone: 'Mars', spare: 1 }] }, 'periods[0].timeZone'],
  [pod({ a: ['\ud800'] }), 'driver.template.spec.a[0]: must not contain'],
  [pod({ a: JSON.parse('['.repeat(20) + ']'.repeat(20)) as unknown }), 'is nested too deeply'],
])('refuses %j', (some, message) => {
  expect(() => settingsOf(some)).toThrow(message);
});
