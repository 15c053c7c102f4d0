import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { formatConstraint, parseConstraint, platformName } from '../../../../src/resources/constraint.ts';

export interface Property {
  readonly name: string;
  readonly value: string;
}

const IMAGE = 'container-image';
const ISOLATION = 'isolation';
const RESOURCES = new Set(['cpu', 'memory', 'gpu', 'disk']);
/** The names that clients commonly use for the labels that every runner has. */
const KNOWN_LABELS: Readonly<Record<string, string>> = { osfamily: 'os', isa: 'arch', arch: 'arch' };

/**
 * Properties that clients add by themselves and that do not describe a machine. Like all others, they still separate
 * cache entries.
 */
const IGNORED = new Set([
  // Bazel and Buck2 mark actions that a persistent worker could run. Their command also works as an ordinary process.
  'persistentWorkerKey',
  'persistentWorkerProtocol',
  // Pants sends this property to every server, although it is an extension of one particular server.
  'JDK_SYMLINK',
  // reclient uses these two to separate the cached results of its versions and of its users.
  'reproxy-version',
  'cache-silo',
]);

/**
 * Translates platform properties to resources, the queue, an isolation, or labels that the runner must have.
 * @throws Rejection `invalidRequest` for labels that no runner can have
 */
export function specOfPlatform(properties: readonly Property[]): Partial<JobSpec> {
  const valueOf = (wanted: string): string => properties.find(({ name }) => name === wanted)?.value ?? '';
  const image = imageOf(valueOf(IMAGE));
  const isolation = isolationOf(valueOf(ISOLATION));
  const sandbox = isolation === 'sandbox' ? 'sandbox' : null;
  const enclosed = image === null ? sandbox : 'image';
  const resources: Record<string, number | string> = {};
  const constraints = new Set<string>();
  let queue: string | null = null;
  let details: Details = {};
  for (const { name, value } of properties) {
    if (IGNORED.has(name)) continue;
    if (value === '' && (RESOURCES.has(name) || name === 'queue')) continue;
    const detail = detailOf(name, value, enclosed);
    if (detail !== null) details = { ...details, ...detail };
    else if (RESOURCES.has(name)) resources[name] = name === 'cpu' || name === 'gpu' ? Number(value) : value;
    else if (name === 'queue') queue = value;
    else if (name !== IMAGE && !(name === ISOLATION && (value === '' || isolation !== null))) {
      constraints.add(checkedConstraint(name, value));
    }
  }
  if (constraints.size > LIMITS.labels) throw noLabels(`more than ${LIMITS.labels} platform properties`);
  const { network, ...ofImage } = details;
  return {
    // The command of an action is complete, so the image's entrypoint is cleared.
    ...(image === null ? {} : { image: { name: image, entrypoint: [], ...ofImage } }),
    // A build may ask for a sandbox by default. An image isolates at least as well, so it replaces the sandbox.
    ...(isolation === null || (isolation === 'sandbox' && image !== null) ? {} : { isolation }),
    ...(network === undefined ? {} : { network }),
    ...(Object.keys(resources).length === 0 ? {} : { resources }),
    ...(queue === null ? {} : { queue }),
    ...(constraints.size === 0 ? {} : { constraints: [...constraints] }),
  };
}

/**
 * Returns the properties of an action that names a network but no isolation, with a sandbox if it wants no network.
 * Returns null for other actions. Such a property is first taken for a label, which operators may have given to runners.
 */
export function withoutNetworkLabel(properties: readonly Property[]): readonly Property[] | null {
  const isSet = (wanted: string): boolean => properties.some(({ name, value }) => name === wanted && value !== '');
  const networkOf = ({ name, value }: Property): Details['network'] => detailOf(name, value, 'sandbox')?.network;
  const image = imageOf(properties.find(({ name }) => name === IMAGE)?.value ?? '');
  if (image !== null || isSet(ISOLATION) || !properties.some(networkOf)) return null;
  if (!properties.some((property) => networkOf(property) === 'none'))
    return properties.filter((property) => networkOf(property) === undefined);
  return [{ name: ISOLATION, value: 'sandbox' }, ...properties];
}

/** Returns the name of the image in the property `container-image`, or null if it names none. */
function imageOf(value: string): string | null {
  return value === '' || value === 'none' ? null : value.replace(/^docker:\/\//, '');
}

/** Returns the isolation that the property asks for, or null if it is not set or selects runners by a label. */
function isolationOf(value: string): 'process' | 'sandbox' | null {
  return value === 'process' || value === 'sandbox' ? value : null;
}

interface Details {
  readonly network?: 'none' | 'outgoing';
  readonly user?: string;
  readonly credentials?: string;
}

/** The network for each value of the property. The list includes the values that other servers use. */
const NETWORKS: Readonly<Record<string, 'none' | 'outgoing'>> = {
  none: 'none',
  off: 'none',
  outgoing: 'outgoing',
  standard: 'outgoing',
  bridge: 'outgoing',
};

/**
 * Returns what a property says about the sandbox or the container of an action, or null if it says nothing about them.
 * After null, an option such as `network` counts as a label that no runner has. This refuses an action that would
 * otherwise run with less isolation than it asks for.
 */
function detailOf(name: string, value: string, enclosed: 'image' | 'sandbox' | null): Details | null {
  if (enclosed !== null && (name === 'network' || name === 'dockerNetwork')) {
    const network = NETWORKS[value];
    return network === undefined ? null : { network };
  }
  if (enclosed !== 'image') return null;
  if (name === 'dockerUser') return value === '' ? {} : { user: value };
  if (name === 'dockerRunAsRoot' && (value === 'true' || value === 'false'))
    return value === 'true' ? { user: '0' } : {};
  if (name === 'container-credentials') return value === '' ? {} : { credentials: value };
  return null;
}

function checkedConstraint(name: string, value: string): string {
  const constraint = labelConstraint(name, value);
  try {
    parseConstraint(constraint);
    return constraint;
  } catch {
    throw noLabels(`the platform property ${JSON.stringify(name.slice(0, 100))} with this value`);
  }
}

function noLabels(what: string): Rejection {
  const advice = 'start the nodes with --cache-property for properties that do not describe machines';
  return new Rejection('invalidRequest', `runners cannot be selected by ${what}: ${advice}`, { field: 'platform' });
}

function labelConstraint(name: string, value: string): string {
  const label = KNOWN_LABELS[name.toLowerCase()];
  if (label === undefined) return formatConstraint({ label: name, operator: 'in', values: [value] });
  return formatConstraint({ label, operator: 'in', values: [platformName(label, value)] });
}
