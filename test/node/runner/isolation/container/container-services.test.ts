import { expect, it } from 'vitest';
import {
  hostsFileOf,
  lastOutputOf,
  servicesOf,
} from '../../../../../node/runner/isolation/container/container-services.ts';
import type { ContainerImage } from '../../../../../node/runner/protocol/ports.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

type Specs = Parameters<typeof servicesOf>[0];

it.each<[string, Specs, string[][]]>([
  ['the names of its image', [{ image: 'team/db:1' }], [['team-db', 'team__db']]],
  [
    'its aliases before those',
    [{ image: 'postgres:16', alias: 'db', aliases: ['main_db', 'db'] }],
    [['db', 'main_db', 'postgres']],
  ],
  [
    'its own alias if another has the same image',
    [
      { image: 'redis', alias: 'a' },
      { image: 'redis', aliases: ['b'] },
    ],
    [
      ['a', 'redis'],
      ['b', 'redis'],
    ],
  ],
  [
    'no name of its image that is an alias of another',
    [{ image: 'db' }, { image: 'postgres', aliases: ['DB'] }],
    [['service-1'], ['DB', 'postgres']],
  ],
])('a service has %s', (_what, specs, names) => {
  const services = servicesOf(
    specs,
    specs.map(() => ({}) as ContainerImage),
  );
  expect(services.map(({ hostNames }) => hostNames)).toEqual(names);
  expect(services.map(({ container }) => container.hostname)).toEqual(names.map(([first]) => first));
});

it('writes each host name on lines of its own', () => {
  expect(hostsFileOf(['db', 'db'])).toBe('127.0.0.1 localhost\n::1 localhost\n127.0.0.1 db\n::1 db\n');
});

it('the last output of a service does not begin inside wrapped base64', async () => {
  const { path } = await projectFolder({ 'service-1.log': `${'c2VjcmV0\n'.repeat(99)}cw==\nit failed\n` });
  const services = servicesOf([{ image: 'db' }], [{} as ContainerImage]);
  expect(lastOutputOf(services, path)).toBe('quorate: the service db wrote this last output:\nit failed\n');
});
