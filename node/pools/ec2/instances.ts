import { createHash } from 'node:crypto';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import { elementAt, textAt, type XmlElement } from '../../platform/http/aws-protocol.ts';
import { type EngineMachine, EngineError, type MachineRequest } from '../driver.ts';
import { type Ec2Api, type Ec2Parameters, hasCode } from './ec2-api.ts';
import { userData } from './user-data.ts';

const PAGE_LENGTH = 500;
const PAGES_MAX = 200;
const MACHINE_TAG = 'quorate:machine';

/** The type and subnet of an instance. An undefined value leaves the choice to the launch template or to EC2. */
export interface InstancePlacement {
  readonly type: string | undefined;
  readonly subnet: string | undefined;
}

export interface Ec2Instance extends EngineMachine {
  readonly subnet: string | undefined;
  readonly isTerminated: boolean;
}

interface Owner {
  readonly clusterId: string;
  readonly pool: string;
  readonly options: Ec2Options;
  readonly settings: { readonly startTimeoutMs: number };
}

/** The instances of one pool, which are recognised by their tags. */
export class Instances {
  readonly #api: Ec2Api;
  readonly #owner: Owner;
  readonly #tags: Readonly<Record<string, string>>;

  constructor(api: Ec2Api, owner: Owner) {
    this.#api = api;
    this.#owner = owner;
    this.#tags = { 'quorate:cluster': owner.clusterId, 'quorate:pool': owner.pool };
  }

  /**
   * Starts an instance for a machine.
   * @param serial counts the different requests for this machine, from 0
   */
  async run(
    request: MachineRequest,
    placement: InstancePlacement,
    serial: number,
    signal: AbortSignal,
  ): Promise<Ec2Instance> {
    const { name } = request;
    // Members of all versions must compute the same client token for a machine's first request, so serial 0 adds no
    // suffix.
    const key = `${this.#owner.clusterId}/${name}${serial === 0 ? '' : `/${serial}`}`;
    const ClientToken = createHash('sha256').update(key).digest('hex');
    const answer = await this.#api.call(
      'RunInstances',
      { ...this.#launchParameters(request, placement), ClientToken },
      signal,
    );
    const item = elementAt(answer, 'instancesSet', 'item');
    return { id: idOf(item), name, state: 'pending', subnet: textAt(item, 'subnetId'), isTerminated: false };
  }

  async dryRun(request: MachineRequest, placement: InstancePlacement, signal: AbortSignal): Promise<void> {
    try {
      await this.#api.call('RunInstances', { ...this.#launchParameters(request, placement), DryRun: 'true' }, signal);
    } catch (error) {
      if (hasCode(error, 'DryRunOperation')) return;
      throw error;
    }
    throw new EngineError('unreachable', 'the endpoint ignored DryRun, and may have started an instance');
  }

  /**
   * Lists the instances of the named machine, those with the given ids, or all of the pool. EC2 lists terminated
   * instances for about an hour.
   */
  async describe(
    { name, ids }: { name?: string; ids?: readonly string[] },
    signal: AbortSignal,
  ): Promise<Ec2Instance[]> {
    const tags = Object.entries({ ...this.#tags, ...(name !== undefined && { [MACHINE_TAG]: name }) });
    const filters = numbered('Filter', tags, ([key, value]) => ({ '.Name': `tag:${key}`, '.Value.1': value }));
    // EC2 refuses a request that has both ids and a page size.
    const extent = ids ? numbered('InstanceId', ids, (id) => ({ '': id })) : { MaxResults: String(PAGE_LENGTH) };
    const found = new Map<string, Ec2Instance>();
    let NextToken: string | undefined;
    for (let pages = 0; pages < PAGES_MAX; pages += 1) {
      const parameters = { ...filters, ...extent, NextToken };
      const page = await this.#api.call('DescribeInstances', parameters, signal);
      for (const item of itemsOf(page, 'reservationSet').flatMap((each) => itemsOf(each, 'instancesSet'))) {
        // The cluster may terminate any instance in this list, so the tags are checked again instead of trusting the
        // filter.
        if (tags.every(([key, value]) => tagOf(item, key) === value)) found.set(idOf(item), instanceOf(item));
      }
      NextToken = textAt(page, 'nextToken');
      if (NextToken === undefined) return [...found.values()];
    }
    throw new EngineError('unreachable', `the list of instances has more than ${PAGES_MAX} pages`);
  }

  async terminate(id: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#api.call('TerminateInstances', { 'InstanceId.1': id }, signal);
    } catch (error) {
      // If the instance is only too new to be known, a later list shows it, and it is stopped again.
      if (!hasCode(error, 'InvalidInstanceID.NotFound')) throw error;
    }
  }

  #launchParameters(request: MachineRequest, { type, subnet }: InstancePlacement): Ec2Parameters {
    const { options, settings } = this.#owner;
    const { launchTemplate, securityGroups = [], spot = false } = options;
    const templateField = /^lt-[0-9a-f]{8,17}$/.test(launchTemplate ?? '') ? 'LaunchTemplateId' : 'LaunchTemplateName';
    const tags = Object.entries({ Name: request.name, ...options.tags, ...this.#tags, [MACHINE_TAG]: request.name });
    return {
      MinCount: '1',
      MaxCount: '1',
      [`LaunchTemplate.${templateField}`]: launchTemplate,
      'LaunchTemplate.Version': options.launchTemplateVersion?.toString(),
      ImageId: options.image,
      InstanceType: type,
      SubnetId: subnet,
      ...numbered('SecurityGroupId', securityGroups, (id) => ({ '': id })),
      'IamInstanceProfile.Name': options.instanceProfile,
      ...(spot && {
        'InstanceMarketOptions.MarketType': 'spot',
        'InstanceMarketOptions.SpotOptions.SpotInstanceType': 'one-time',
        'InstanceMarketOptions.SpotOptions.InstanceInterruptionBehavior': 'terminate',
      }),
      'MetadataOptions.HttpEndpoint': 'enabled',
      'MetadataOptions.HttpTokens': 'required',
      InstanceInitiatedShutdownBehavior: 'terminate',
      UserData: Buffer.from(userData(request, options, settings.startTimeoutMs)).toString('base64'),
      ...numbered('TagSpecification', ['instance', 'volume'], (resource) => ({
        '.ResourceType': resource,
        ...numbered('.Tag', tags, ([key, value]) => ({ '.Key': key, '.Value': value })),
      })),
    };
  }
}

/** Encodes a list as parameters of the Query API, such as `Filter.1.Name` and `Filter.2.Name`. */
function numbered<T>(prefix: string, items: readonly T[], fieldsOf: (item: T) => Ec2Parameters): Ec2Parameters {
  return Object.fromEntries(
    items.flatMap((item, index) =>
      Object.entries(fieldsOf(item)).map(([field, value]) => [`${prefix}.${index + 1}${field}`, value]),
    ),
  );
}

/**
 * Returns the items of a list in an answer. A missing list is an error, because treating it as empty would declare all
 * machines gone.
 */
function itemsOf(parent: XmlElement, list: string): readonly XmlElement[] {
  const items = elementAt(parent, list)?.children;
  if (items === undefined) throw new EngineError('unreachable', `the answer of EC2 has no ${list}`);
  return items;
}

function idOf(item: XmlElement | undefined): string {
  const id = textAt(item, 'instanceId') ?? '';
  if (!/^i-[0-9a-f]{1,32}$/.test(id))
    throw new EngineError('unreachable', 'the answer of EC2 has no id of an instance');
  return id;
}

function tagOf(item: XmlElement, key: string): string | undefined {
  const tag = elementAt(item, 'tagSet')?.children.find((each) => textAt(each, 'key') === key);
  return textAt(tag, 'value');
}

const STATES = new Map<string | undefined, EngineMachine['state']>([
  ['pending', 'pending'],
  ['shutting-down', 'stopping'],
  // A stopped instance keeps its volumes, so it must still be terminated.
  ['stopping', 'ended'],
  ['stopped', 'ended'],
  ['terminated', 'ended'],
]);

function instanceOf(item: XmlElement): Ec2Instance {
  const id = idOf(item);
  const state = textAt(item, 'instanceState', 'name');
  const message = textAt(item, 'stateReason', 'message') ?? textAt(item, 'reason');
  return {
    id,
    name: tagOf(item, MACHINE_TAG) ?? id,
    state: STATES.get(state) ?? 'running',
    ...(message !== undefined && { message }),
    subnet: textAt(item, 'subnetId'),
    isTerminated: state === 'terminated',
  };
}
