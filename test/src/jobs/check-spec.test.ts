import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { REGISTRY_PLACEHOLDER } from '../../../src/content/images/image-name.ts';
import { checkBatchLine, checkJobSpec } from '../../../src/jobs/check-spec.ts';

const refusal = (code: string, field?: string) =>
  expect.objectContaining({ code, details: field === undefined ? {} : { field } });

describe('the time `notBefore`', () => {
  it.each([
    ['2030-01-31T09:00:00.120+01:00', '2030-01-31T09:00:00.120+01:00'],
    ['2030-01-31 09:00:00.123456+01:00', '2030-01-31T09:00:00.123456+01:00'],
    ['2030-01-31T09:00:00+0530', '2030-01-31T09:00:00+05:30'],
    ['2030-01-31 09:00:00 -0800', '2030-01-31T09:00:00-08:00'],
    ['2030-01-31 09:00:00+01', '2030-01-31T09:00:00+01:00'],
    ['2030-01-31T09:00:00,5+01:00', '2030-01-31T09:00:00.5+01:00'],
    ['2030-01-31 09:00 UTC', '2030-01-31T09:00:00Z'],
    ['2030-01-31t09:00:00z', '2030-01-31T09:00:00Z'],
  ])('accepts %s as %s', (notBefore, stored) => {
    expect(checkJobSpec({ command: ['x'], notBefore }).notBefore).toBe(stored);
    expect(checkBatchLine({ command: ['x'], notBefore }).notBefore).toBe(stored);
  });

  it.each(['2030-01-31 09:00:00', '2030-01-31', '2030-01-31 09:00 CST', '2030-02-30 09:00Z', '2030-01-31 09:00+2500'])(
    'refuses %s, and shows a valid form',
    (notBefore) => {
      expect(() => checkJobSpec({ command: ['x'], notBefore })).toThrow(
        'notBefore: must be a valid time with an offset',
      );
    },
  );
});

describe('checkJobSpec', () => {
  it('accepts a spec with the documented fields', () => {
    const spec = {
      command: ['sh', '-c', 'make test'],
      name: 'unit tests',
      project: 'default',
      queue: 'default',
      labels: { team: 'core' },
      env: { CI: '1', 'discovery.type': 'single-node' },
      workdir: 'sub/dir',
      stdin: 'text',
      resources: { cpu: 1, memory: '1GiB', gpu: 0, disk: '2GiB', custom: { license: 1 } },
      constraints: ['os == linux', 'arch in (amd64, arm64)', 'pool != spot'],
      priority: 50,
      timeout: '10m',
      queueTimeout: '1h',
      idleTimeout: '1s',
      cancelGracePeriod: '1h',
      retention: '365d',
      notBefore: '2030-01-01T00:00:00Z',
      retry: {
        max: 2,
        on: ['failed', 'timedOut'],
        exitCodes: [75],
        backoff: { initial: '1s', factor: 2, max: '1m' },
        lostMax: 3,
      },
    };
    expect(checkJobSpec(spec)).toEqual(spec);
  });

  it.each([
    [null, undefined],
    [[], undefined],
    ['text', undefined],
    [{}, 'command'],
    [{ command: 'ls' }, 'command'],
    [{ command: [] }, 'command'],
    [{ command: ['a', 7] }, 'command[1]'],
    [{ command: ['a\0b'] }, 'command[0]'],
    [{ command: ['x'], resources: { memory: '1 elephant' } }, 'resources.memory'],
    [{ command: ['x'], resources: { cpu: -1 } }, 'resources.cpu'],
    [{ command: ['x'], timeout: 'soon' }, 'timeout'],
    [{ command: ['x'], timeout: '31d' }, 'timeout'],
    [{ command: ['x'], timeout: '0s' }, 'timeout'],
    [{ command: ['x'], queueTimeout: '400d' }, 'queueTimeout'],
    [{ command: ['x'], idleTimeout: '999ms' }, 'idleTimeout'],
    [{ command: ['x'], retention: '999ms' }, 'retention'],
    [{ command: ['x'], retention: '366d' }, 'retention'],
    [{ command: ['x'], retry: { max: 1, backoff: { max: '31d' } } }, 'retry.backoff.max'],
    [{ command: ['x'], constraints: ['os = linux'] }, 'constraints[0]'],
    [{ command: ['x'], workdir: '../up' }, 'workdir'],
    [{ command: ['x'], workdir: 'a'.repeat(256) }, 'workdir'],
    [{ command: ['x'], workdir: 'a/'.repeat(600) }, 'workdir'],
    [{ command: ['x', 'half \ud800'] }, 'command[1]'],
    [{ command: ['x'], stdin: '\udc00' }, 'stdin'],
    [{ command: ['x'], env: { A: '\ud800' } }, 'env.A'],
    [{ command: ['x'], env: { Ä: 'x' } }, 'env.Ä'],
    [{ command: ['x'], priority: 101 }, 'priority'],
    [{ command: ['x'], notBefore: 'tomorrow' }, 'notBefore'],
    [{ command: ['x'], retry: 'always' }, 'retry'],
    [{ command: [], image: '--help' }, 'image'],
    [{ command: [], image: 'dir:/etc' }, 'image'],
    [{ command: [], image: { name: '/etc' } }, 'image.name'],
    [{ command: [], image: 'app', services: [{ image: 'app', alias: 'a b' }] }, 'services[0].alias'],
    [{ command: [], image: 'app', services: [{ image: 'app', aliases: ['a_b', 'a,b'] }] }, 'services[0].aliases[1]'],
    [{ command: [], image: 'app', services: [{ image: 'app', aliases: Array(17).fill('a') }] }, 'services[0].aliases'],
    [{ command: ['x'], cancelGracePeriod: '61m' }, 'cancelGracePeriod'],
    [{ command: ['x'], retry: { max: 'many' } }, 'retry.max'],
  ])('refuses %j and reports the field %s', (input, field) => {
    expect(() => checkJobSpec(input)).toThrow(refusal('invalidRequest', field));
  });

  it.each([
    [{ command: ['x'], comand: 1 }, 'comand'],
    [{ command: ['x'], resources: { cpus: 1 } }, 'resources.cpus'],
    [{ command: ['x'], retry: { max: 1, backoff: { jitter: 1 } } }, 'retry.backoff.jitter'],
    [{ command: ['x'], retry: { maximum: 1 } }, 'retry.maximum'],
  ])('refuses unknown fields: %j', (input, field) => {
    expect(() => checkJobSpec(input)).toThrow(refusal('unknownField', field));
  });

  it.each([
    [{ command: ['x'], image: 'debian', isolation: 'process' }, 'isolation'],
    [{ command: ['x'], services: [{ image: 'postgres' }] }, 'services'],
    [{ command: ['x'], network: 'none' }, 'network'],
    [{ command: ['x'], network: 'none', isolation: 'process' }, 'network'],
    [{ command: ['x'], network: 'none', reuse: { system: 'a' } }, 'network'],
    [{ command: ['x'], network: 'none', reuse: {}, isolation: 'process' }, 'network'],
    [{ command: [], isolation: 'sandbox' }, 'command'],
  ])('refuses fields that contradict each other: %j', (input, field) => {
    expect(() => checkJobSpec(input)).toThrow(refusal('invalidRequest', field));
  });

  it('takes the network from a job that gets a sandbox for reuse', () => {
    expect(checkJobSpec({ command: ['x'], network: 'none', reuse: {} })).toMatchObject({ network: 'none' });
  });

  it.each([
    { privileged: true },
    { capabilities: ['SYS_ADMIN'] },
    { devices: ['/dev/sda'] },
    { mounts: [{ source: '/', target: '/host' }] },
    { volumes: ['/var/run/docker.sock:/docker.sock'] },
    { securityOpt: ['seccomp=unconfined'] },
    { pid: 'host' },
    { ipc: 'host' },
    { network: 'host' },
  ])('has no options that give a container access to the machine: %j', (option) => {
    const refused = /^(unknownField|invalidRequest)$/;
    const specs = [
      { command: ['x'], image: 'debian', ...option },
      { command: ['x'], image: { name: 'debian', ...option } },
      // A service may ask for privileges. The cluster decides whether it gets them.
      ...('privileged' in option
        ? []
        : [{ command: ['x'], image: 'debian', services: [{ image: 'debian', ...option }] }]),
    ];
    for (const spec of specs) {
      expect(() => checkJobSpec(spec)).toThrow(
        expect.objectContaining({ code: expect.stringMatching(refused) as string }),
      );
    }
  });

  it.each(['{"__proto__":1,"command":["x"]}', '{"command":["x"],"env":{"__proto__":"x"}}'])(
    'refuses __proto__ instead of dropping it silently: %s',
    (text) => {
      expect(() => checkJobSpec(JSON.parse(text))).toThrow(expect.objectContaining({ code: 'unknownField' }));
    },
  );

  it.each(['debian', 'team/app_1:v1.0', 'localhost:5000/a/b-c', `registry.example.com/app:1@sha256:${'0'.repeat(64)}`])(
    'accepts %s as the name of an image',
    (image) => {
      expect(checkJobSpec({ command: [], image })).toEqual({ command: [], image });
    },
  );

  it('accepts any well-formed Unicode', () => {
    const spec = { command: ['echo', '💡 é'], workdir: `${'é'.repeat(127)}/${'a'.repeat(255)}` };
    expect(checkJobSpec(spec)).toEqual(spec);
  });

  it('reports the valid forms of retry', () => {
    expect(() => checkJobSpec({ command: ['x'], retry: 'always' })).toThrow(/must be "never" or .* max, on, exitCodes/);
  });

  it('reports an invalid variable name', () => {
    expect(() => checkJobSpec({ command: ['x'], env: { 'A=B': 'x' } })).toThrow(/the name of a variable/);
  });

  it('reports the column of an error in a constraint', () => {
    expect(() => checkJobSpec({ command: ['x'], constraints: ['os == linux', 'os !'] })).toThrow(/column 4/);
  });
});

describe('checkBatchLine', () => {
  it('accepts a ref, and refs in place of job ids', () => {
    const line = { command: ['x'], ref: 'a b', dependsOn: [{ ref: 'c', on: 'failed' }] };
    expect(checkBatchLine(line)).toEqual(line);
  });

  it.each([
    [{ command: ['x'], ref: 'a' }, 'ref'],
    [{ command: ['x'], dependsOn: [{ ref: 'a' }] }, 'dependsOn[0].ref'],
  ])('is the only place for refs: as a job spec, %j is refused', (spec, field) => {
    expect(() => checkJobSpec(spec)).toThrow(refusal('unknownField', field));
    expect(() => checkJobSpec(spec)).toThrow(/use the id of a job/);
  });
});

it("accepts the name of the cluster's registry, which a member of 0.3.0 keeps out of the log", () => {
  const image = `${REGISTRY_PLACEHOLDER}/team/app:1`;
  expect(checkJobSpec({ command: ['x'], image })).toMatchObject({ image });
  const released = readFileSync(new URL('../../releases/aca5f1d3/surface/openapi.json', import.meta.url), 'utf8');
  const pattern = new RegExp(JSON.parse(/"pattern": (".*@sha256.*")/.exec(released)![1]!));
  expect(pattern.test('example.com/team/app:1')).toBe(true);
  expect(pattern.test(image)).toBe(false);
});

it.each([
  [{ command: 'ls -l' }, 'command: must be a list, as in ["sh", "-c", "make test"]'],
  [{ command: ['ls'], memory: '1GiB' }, 'there is no field memory; did you mean resources.memory?'],
  [{ command: ['ls'], timeuot: '1s' }, 'there is no field timeuot; did you mean timeout?'],
])('says how to repair %o', (spec, message) => {
  expect(() => checkJobSpec(spec)).toThrow(message);
});
