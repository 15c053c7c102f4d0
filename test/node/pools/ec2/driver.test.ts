import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import type { Driver, MachineRequest } from '../../../../node/pools/driver.ts';
import { openDriver } from '../../../../node/pools/ec2/driver.ts';
import { type Ec2Options, ec2Options } from '../../../../src/pools/driver-settings.ts';
import type { PoolSettings } from '../../../../src/pools/pool.ts';
import { type Ec2Answer, ec2Error, FaultyEc2 } from '../../../support/pools/faulty-ec2.ts';

const A = 'subnet-0000000a';
const B = 'subnet-0000000b';
const OPTIONS = {
  region: 'eu-west-1',
  image: 'ami-0123abcd',
  instanceTypes: ['m7i.large', 'm6i.large'],
  subnets: [A, B],
  accessKeyIdSecret: 'KEY_ID',
  secretAccessKeySecret: 'KEY',
};
const { signal } = new AbortController();

const machine = (name: string): MachineRequest => ({ name, token: `token-of-${name}`, workerArguments: [] });
const again = (name: string): MachineRequest => ({ ...machine(name), isRepeated: true });

/** The backend ignores filters, and has one instance on each page. Waiting advances the clock. */
async function setUp(options: Partial<Ec2Options> = {}) {
  const instances: { tags: string; subnet: string; state: string; reason?: string }[] = [];
  const ec2 = new FaultyEc2((form): Ec2Answer => {
    const action = form.get('Action');
    const ok = (body: string): Ec2Answer => ({ status: 200, body: `<${action}Response>${body}</${action}Response>` });
    const setOf = (at: number): string => {
      const { tags, subnet, state, reason = '' } = instances[at]!;
      return `<instancesSet><item><instanceId>i-${at}</instanceId><instanceState><name>${state}</name></instanceState>
        <subnetId>${subnet}</subnetId>
        <stateReason><message>${reason}</message></stateReason><tagSet>${tags}</tagSet></item></instancesSet>`;
    };
    if (form.has('DryRun')) return ec2Error(412, 'DryRunOperation');
    if (action === 'RunInstances') {
      const tags = [...form]
        .filter(([name]) => /^TagSpecification\.1\.Tag\.\d+\.Key$/.test(name))
        .map(([name, key]) => `<item><key>${key}</key><value>${form.get(name.replace('Key', 'Value'))}</value></item>`);
      return ok(setOf(instances.push({ tags: tags.join(''), subnet: form.get('SubnetId')!, state: 'pending' }) - 1));
    }
    if (action === 'TerminateInstances') {
      const instance = instances[Number(form.get('InstanceId.1')?.slice(2))];
      if (instance === undefined) return ec2Error(400, 'InvalidInstanceID.NotFound');
      instance.state = 'terminated';
      return ok('');
    }
    const named = [...form].flatMap(([name, id]) => (name.startsWith('InstanceId.') ? [setOf(+id.slice(2))] : []));
    if (named.length > 0) return ok(`<reservationSet><item>${named.join('</item><item>')}</item></reservationSet>`);
    const at = Number(form.get('NextToken'));
    if (at >= instances.length) return ok('<reservationSet/>');
    return ok(`<reservationSet><item>${setOf(at)}</item></reservationSet><nextToken>${at + 1}</nextToken>`);
  });
  const engine = { endpoint: await ec2.listen() };
  const clock = { now: 0 };
  ec2.now = () => clock.now;
  const secrets: Record<string, string> = { KEY_ID: 'AKIDEXAMPLE\n', KEY: 'the-key' };
  const open = (pool = 'linux'): Driver =>
    openDriver(
      {
        clusterId: 'c1',
        pool,
        settings: { startTimeoutMs: 600_000 } as PoolSettings,
        options: ec2Options.parse({ ...OPTIONS, ...options }),
        engine,
        secret: async (name) => secrets[name]!,
        folder: '',
        logger: pino({ enabled: false }),
      },
      { now: () => clock.now, sleep: async (ms) => void (clock.now += ms) },
    );
  /** The placements that were asked for since the last call. */
  const asked = (): string[] =>
    ec2.requests
      .splice(0)
      .filter(({ form }) => form.get('Action') === 'RunInstances')
      .map(({ form }) => `${form.get('InstanceType')} ${form.get('SubnetId')?.at(-1)}`);
  return { ec2, instances, clock, secrets, open, driver: open(), asked };
}

describe('the EC2 driver', () => {
  it('starts one tagged instance that terminates at shutdown, with a signed request', async () => {
    const { ec2, driver } = await setUp({ spot: true, launchTemplate: 'workers', securityGroups: ['sg-0123abcd'] });
    expect(await driver.start(machine('m1'), signal)).toEqual({ id: 'i-0' });
    const { form, headers } = ec2.requests[0]!;
    expect(headers.authorization).toMatch(/^AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE\/\d+\/eu-west-1\/ec2\//);
    expect(Object.fromEntries(form)).toMatchObject({
      MaxCount: '1',
      ClientToken: expect.stringMatching(/^\w{64}$/),
      'LaunchTemplate.LaunchTemplateName': 'workers',
      'SecurityGroupId.1': 'sg-0123abcd',
      'InstanceMarketOptions.MarketType': 'spot',
      'MetadataOptions.HttpTokens': 'required',
      InstanceInitiatedShutdownBehavior: 'terminate',
    });
  });

  it('lists all pages of its own pool with the reasons, and no instance that it has terminated', async () => {
    const { driver, open, instances } = await setUp();
    await open('other').start(machine('m0'), signal);
    for (const name of ['m1', 'm2', 'm3']) await driver.start(machine(name), signal);
    Object.assign(instances[2]!, { state: 'terminated', reason: 'Server.SpotInstanceTermination' });
    instances[3]!.state = 'new-state';
    expect(await driver.list(signal)).toEqual([
      { id: 'i-1', name: 'm1', state: 'pending' },
      { id: 'i-2', name: 'm2', state: 'ended', message: 'Server.SpotInstanceTermination' },
      { id: 'i-3', name: 'm3', state: 'running' },
    ]);
    for (const id of ['i-1', 'i-2', 'i-99']) await driver.stop({ id, name: null }, signal);
    expect(await driver.list(signal)).toMatchObject([{ name: 'm3' }]);
  });

  it('avoids a type in a zone for three minutes after a shortage', async () => {
    const { ec2, driver, asked, clock } = await setUp();
    ec2.isShort = (type) => type === 'm7i.large';
    expect(await driver.start(machine('m1'), signal)).toEqual({ id: 'i-0' });
    expect(asked()).toEqual(['m7i.large a', 'm7i.large b', 'm6i.large a']);
    ec2.isShort = () => false;
    await driver.start(machine('m2'), signal);
    clock.now = 180_000;
    await driver.start(machine('m3'), signal);
    expect(asked()).toEqual(['m6i.large a', 'm7i.large a']);
  });

  it('reports a shortage of everything, and asks again at the next start', async () => {
    const { ec2, driver } = await setUp();
    ec2.isShort = () => true;
    await expect(driver.start(machine('m1'), signal)).rejects.toMatchObject({
      kind: 'shortage',
      message: `m6i.large in ${B}: InsufficientInstanceCapacity: as planned`,
    });
    ec2.isShort = () => false;
    expect(await driver.start(machine('m2'), signal)).toEqual({ id: 'i-0' });
  });

  it('starts instances at the rate that EC2 admits', async () => {
    const { driver, asked, clock } = await setUp();
    for (let count = 0; count < 15; count += 1) await driver.start(machine(`m${count}`), signal);
    expect(asked().length).toBe(15);
    expect(clock.now).toBe(5500);
  });

  it('reports lasting throttling as a shortage, which is not that of the type', async () => {
    const { ec2, driver, asked } = await setUp();
    ec2.faults.RunInstances.push(...Array.from({ length: 10 }, () => ec2Error(503, 'RequestLimitExceeded')));
    await expect(driver.start(machine('m1'), signal)).rejects.toMatchObject({ kind: 'shortage' });
    expect(await driver.start(machine('m2'), signal)).toEqual({ id: 'i-0' });
    expect(new Set(asked())).toEqual(new Set(['m7i.large a']));
  });

  it.for([
    ['shortage', ec2Error(400, 'VcpuLimitExceeded')],
    ['refused', ec2Error(403, 'UnauthorizedOperation')],
    ['refused', ec2Error(400, 'InvalidAMIID.NotFound')],
    ['refused', ec2Error(400, 'IdempotentParameterMismatch')],
    ['unreachable', ec2Error(500, 'InternalError')],
    ['unreachable', { status: 403, body: '<html>a proxy</html>' }],
    ['unreachable', { status: 200, body: '<RunInstancesResponse/>' }],
  ] as const)('reports %s for %j', async ([kind, answer]) => {
    const { ec2, driver } = await setUp({ instanceTypes: ['m7i.large'], subnets: [A] });
    ec2.faults.RunInstances.push(answer);
    await expect(driver.start(machine('m1'), signal)).rejects.toMatchObject({ kind });
  });

  it.for(['', '{}', '<DescribeInstancesResponse/>', '<DescribeInstancesResponse><reservationSet/>'])(
    'does not read %j as an empty list',
    async (body) => {
      const { ec2, driver } = await setUp();
      ec2.faults.DescribeInstances.push({ status: 200, body });
      await expect(driver.list(signal)).rejects.toMatchObject({ kind: 'unreachable' });
    },
  );

  it('keeps the user data and an invalid secret out of messages', async () => {
    const { ec2, driver, secrets } = await setUp();
    await driver.start(machine('m1'), signal);
    const data = ec2.requests[0]!.form.get('UserData')!;
    ec2.faults.RunInstances.push(ec2Error(400, 'InvalidParameterValue', `not valid: ${data}`));
    await expect(driver.start(machine('m1'), signal)).rejects.toThrow(/not valid: \S{1,20}$/);
    secrets['KEY'] = 'two\nlines';
    await expect(driver.list(signal)).rejects.toThrow(/the secret KEY must be one word of ASCII$/);
  });

  it('checks each type and subnet without starting anything', async () => {
    const { ec2, driver, asked, instances } = await setUp();
    await driver.check(machine('m1'), signal);
    expect(asked()).toEqual(['m7i.large a', 'm7i.large b', 'm6i.large a']);
    expect(instances).toEqual([]);
    ec2.faults.RunInstances.push(ec2Error(403, 'UnauthorizedOperation'));
    await expect(driver.check(machine('m1'), signal)).rejects.toThrow(`m7i.large in ${A}: UnauthorizedOperation`);
  });

  it.for([
    [{ image: undefined }, 'image'],
    [{ secretAccessKeySecret: undefined }, 'secretAccessKeySecret'],
    [{ region: 'example.com/' }, 'region'],
    [{ tags: { 'quorate:pool': 'other' } }, 'tags'],
  ] as const)('refuses the options %j', ([options, field]) => {
    expect(ec2Options.safeParse({ ...OPTIONS, ...options }).error?.issues).toMatchObject([{ path: [field] }]);
  });
});

describe('a repeated request', () => {
  /** The instance is started in the second zone, and the first one then recovers. */
  async function afterLostAnswer(options?: Partial<Ec2Options>) {
    const parts = await setUp(options);
    const { ec2, driver, clock } = parts;
    ec2.faults.RunInstances.push(ec2Error(500, 'InsufficientInstanceCapacity'), 'lost');
    await expect(driver.start(machine('m1'), signal)).rejects.toMatchObject({ kind: 'unreachable' });
    ec2.isListed = () => false;
    clock.now = 600_000;
    return parts;
  }

  it('goes to the same zone, also after throttling', async () => {
    const { ec2, driver, instances } = await afterLostAnswer();
    ec2.faults.RunInstances.push(ec2Error(503, 'RequestLimitExceeded'));
    expect(await driver.start(again('m1'), signal)).toEqual({ id: 'i-0' });
    expect(instances).toHaveLength(1);
  });

  it('tries no other type, since the first request may have used up the quota', async () => {
    const { ec2, driver, instances } = await afterLostAnswer();
    ec2.faults.RunInstances.push(ec2Error(400, 'VcpuLimitExceeded'));
    await expect(driver.start(again('m1'), signal)).rejects.toMatchObject({ kind: 'shortage' });
    expect(instances).toHaveLength(1);
  });

  it('gets the instance of a request that was aborted', async () => {
    const { ec2, driver } = await setUp();
    const timeout = new AbortController();
    ec2.faults.RunInstances.push('hang');
    ec2.onLaunch = () => timeout.abort();
    await expect(driver.start(machine('m1'), timeout.signal)).rejects.toMatchObject({ kind: 'unreachable' });
    expect(await driver.start(again('m1'), signal)).toEqual({ id: 'i-0' });
  });

  it.for([{}, { subnets: [A] }])('of another member only looks for the instance, with %j', async (options) => {
    const { ec2, open, instances, clock } = await afterLostAnswer(options);
    const successor = open();
    await expect(successor.start(again('m1'), signal)).rejects.toMatchObject({ kind: 'unreachable' });
    clock.now += 60_000;
    await expect(successor.start(again('m1'), signal)).rejects.toMatchObject({ kind: 'refused' });
    ec2.isListed = () => true;
    expect(await successor.start(again('m1'), signal)).toEqual({ id: 'i-0' });
    expect(instances).toHaveLength(1);
  });

  it('of another member is sent again if the pool has one type and subnet', async () => {
    const { ec2, driver, open, instances } = await setUp({ subnets: [A], instanceTypes: ['m7i.large'] });
    ec2.isListed = () => false;
    await driver.start(machine('m1'), signal);
    expect(await open().start(again('m1'), signal)).toEqual({ id: 'i-0' });
    expect(instances).toHaveLength(1);
  });
});

describe('while a zone is disrupted', () => {
  async function disrupted() {
    const parts = await setUp();
    await parts.driver.start(machine('m1'), signal);
    await parts.driver.list(signal);
    parts.ec2.disrupted = A;
    return parts;
  }

  it('the pool keeps its instances there, and works in the other zones', async () => {
    const { ec2, driver, instances, asked } = await disrupted();
    const stuck = { name: 'm1', state: 'pending', message: expect.stringMatching(/its zone: Unavailable/) as string };
    expect(await driver.list(signal)).toMatchObject([stuck]);
    await driver.start(machine('m2'), signal);
    ec2.isListed = (id) => id === 'i-0';
    expect(await driver.list(signal)).toMatchObject([stuck, { name: 'm2', state: 'pending' }]);
    ec2.isListed = () => true;
    instances[1]!.state = 'running';
    expect(await driver.list(signal)).toMatchObject([stuck, { name: 'm2', state: 'running' }]);
    await driver.stop({ id: 'i-1', name: 'm2' }, signal);
    expect(await driver.list(signal)).toMatchObject([stuck]);

    ec2.disrupted = undefined;
    expect(await driver.list(signal)).toEqual([{ id: 'i-0', name: 'm1', state: 'pending' }]);
    await driver.start(machine('m3'), signal);
    expect(asked()).toEqual(['m7i.large a', 'm7i.large b', 'm7i.large a']);
  });

  it('a list fails if it might lack an instance', async () => {
    const { ec2, driver, open } = await disrupted();
    await expect(open().list(signal)).rejects.toThrow('Unavailable');
    ec2.faults.RunInstances.push('lost');
    await expect(driver.start(machine('m2'), signal)).rejects.toMatchObject({ kind: 'unreachable' });
    await expect(driver.list(signal)).rejects.toThrow('Unavailable');
    await driver.start(again('m2'), signal);
    expect(await driver.list(signal)).toHaveLength(2);
  });
});
