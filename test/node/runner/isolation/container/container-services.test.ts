import { expect, it } from 'vitest';
import {
  failuresOf,
  hostsFileOf,
  lastOutputOf,
  servicesOf,
} from '../../../../../node/runner/isolation/container/container-services.ts';
import type { ContainerImage } from '../../../../../node/runner/protocol/ports.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

type Specs = Parameters<typeof servicesOf>[0];

const IMAGE = { env: [], entrypoint: [], command: [], ports: [5432] } as unknown as ContainerImage;
const withImages = (specs: Specs) =>
  servicesOf(
    specs,
    specs.map(() => IMAGE),
  );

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
  const services = withImages(specs);
  expect(services.map(({ hostNames }) => hostNames)).toEqual(names);
  expect(services.map(({ container }) => container.hostname)).toEqual(names.map(([first]) => first));
});

it.each<[string, Specs[number], boolean]>([
  ['the same image', { image: 'db:1' }, true],
  ['another image, and a setting that both have', { image: 'other', env: { REDIS_PORT: '6379' } }, true],
  ['a number that is no port', { image: 'db:1', command: ['-c', 'max_connections=200'] }, true],
  ['a version with a colon', { image: 'other', env: { MARIADB_VERSION: '1:11.4.2+maria~ubu2404' } }, true],
  ['values that contain "port"', { image: 'db:1', env: { DB: 'reports_2024', REPORT_YEAR: '2024' } }, true],
  ['the address of another server', { image: 'db:1', env: { ARCHIVE: 'http://minio:9000' } }, true],
  ['another port among options', { image: 'db:1', env: { JAVA_OPTS: '-Xmx512m -Dserver.port=81' } }, false],
  ['another address to listen at', { image: 'db:1', command: ['runserver', '0.0.0.0:81'] }, false],
  ['another port in a variable', { image: 'db:1', env: { PGPORT: '5433' } }, false],
  ['another port after -P', { image: 'db:1', command: ['mysqld', '-P', '3307'] }, false],
  ['another port in its command', { image: 'db:1', command: ['postgres', '-p', '5433'] }, false],
  ['another port as a default', { image: 'db:1', command: ['-c', 'db --port ${P:-81}'] }, false],
  ['another awaited port', { image: 'db:1', env: { HEALTHCHECK_TCP_PORT: '1' } }, false],
  ['a request', { image: 'web', env: { HEALTHCHECK_TCP_PORT: '1', QUORATE_OWN_ADDRESS: 'true' } }, true],
  ['a refusal', { image: 'db:1', env: { QUORATE_OWN_ADDRESS: 'false' } }, false],
])('a second service with %s', (_what, second, hasAddress) => {
  const env = { ...(second.env?.['REDIS_PORT'] && second.env) };
  const addresses = withImages([{ image: 'db:1', env }, second]).map(({ address }) => address);
  expect(addresses).toEqual([null, hasAddress ? '198.19.255.3' : null]);
});

it.each<[string, (name: string, ports: string[]) => object, boolean]>([
  ['a variable with the same port', (name) => ({ env: { PEER_URLS: `http://${name}:2380` } }), true],
  ['an option with the same port', (name) => ({ command: ['--name', name, `--peer-urls=http://${name}:2380`] }), true],
  [
    'a host name with digits',
    (_, [own]) => ({ env: { PEER_URLS: `http://db${own}:2380,http://db-${own}:2380` } }),
    true,
  ],
  [
    'the order of their options',
    (name) => ({ command: [`--name=${name}`].toSpliced(name === 'a' ? 0 : 1, 0, '--peer-urls=http://0.0.0.0:2380') }),
    true,
  ],
  ['variables with swapped ports', (_, [own, other]) => ({ env: { PORT: own, PEER_PORT: other } }), false],
  [
    'a script with swapped ports',
    (_, [own, other]) => ({ command: ['-c', `db --port ${own} --peer :${other}`] }),
    false,
  ],
])('two services that differ in %s', (_what, settingsOf, hasAddress) => {
  const specs = [settingsOf('a', ['81', '82']), settingsOf('b', ['82', '81'])].map((own) => ({
    image: 'db:1',
    ...own,
  }));
  expect(withImages(specs).map(({ address }) => address)).toEqual([null, hasAddress ? '198.19.255.3' : null]);
});

it('a service that refuses its own address leaves the port to a later one', () => {
  const services = withImages([{ image: 'db', env: { QUORATE_OWN_ADDRESS: 'false' } }, { image: 'db' }]);
  expect(services.map(({ address }) => address)).toEqual([null, null]);
});

it('each container has the addresses at which it reaches the others', () => {
  const services = withImages([{ image: 'db' }, { image: 'db', alias: 'copy' }]);
  const localhost = '127.0.0.1 localhost\n::1 localhost\n';
  expect(hostsFileOf([], services, null)).toBe(`${localhost}127.0.0.1 db\n::1 db\n198.19.255.3 copy\n`);
  expect(hostsFileOf([], services, services[1]!)).toBe(
    `${localhost}198.19.255.1 db\n198.19.255.3 copy\n198.19.255.1 build\n`,
  );
});

it('the last output of a service does not begin inside wrapped base64', async () => {
  const { path } = await projectFolder({ 'service-1.log': `${'c2VjcmV0\n'.repeat(99)}cw==\nit failed\n` });
  const services = withImages([{ image: 'db' }]);
  expect(lastOutputOf(services, path)).toBe('quorate: the service db wrote this last output:\nit failed\n');
});

it('the log names a service that no name leads to', () => {
  const services = withImages([{ image: 'db:15', alias: 'old' }, { image: 'db:16' }]);
  expect(failuresOf(services, '/none')).toBe('quorate: db led to an earlier service; give the later one an alias\n');
});

it.each([
  [{ PORT: '81' }, true],
  [{ PORT: '81', QUORATE_OWN_ADDRESS: 'false' }, false],
])('the log names a service with %o that may have lost its port and ends with 0: %s', async (env, isNamed) => {
  const { path } = await projectFolder({ 'service-2.exit': '0\n' });
  const services = withImages([{ image: 'db' }, { image: 'db', alias: 'two', env }]);
  expect(failuresOf(services, path).includes('two ended with exit code 0')).toBe(isNamed);
});
