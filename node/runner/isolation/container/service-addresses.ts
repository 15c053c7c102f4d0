// The containers of a job share one network, so a service is at `localhost` too. A service that needs its own ports gets
// another network instead, and a bridge in the job's network connects them all.
import { refusesOwnAddress, wantsOwnAddress } from '../../../../src/jobs/isolation.ts';

/** What decides whether a service needs its own address. */
export interface ServicePorts {
  /** The name of its image, without the tag. */
  readonly repository: string;
  /** The ports at which it is expected to listen. */
  readonly ports: readonly number[];
  readonly env: Readonly<Record<string, string>>;
  /** The entrypoint and the command. */
  readonly words: readonly string[];
  readonly isPrivileged: boolean;
}

/** A part of the range that RFC 2544 reserves for tests, which no machine should need to reach. */
const SUBNET = '198.19.255';
/** The address of the job, and of the services that share its network, on the bridge. */
export const JOB_ADDRESS = `${SUBNET}.1`;
const FIRST_SERVICE = 2;

/** Matches a variable or an argument that may choose a port. */
const PORT_SETTING = /port|addr|listen|bind|urls|(?:^|\s)-p|:\d/i;
const NUMBER = /(?<![\d.])\d{2,5}(?![\d.])/g;
const OF_GITLAB = /^(?:CI|GITLAB)_/;

/**
 * Returns the address of each service, or null for one that shares the job's network. A service gets an address if it
 * asks for one, or if an earlier one would take its port.
 */
export function chooseAddresses(services: readonly ServicePorts[]): readonly (string | null)[] {
  const sharing: ServicePorts[] = [];
  return services.map((service, at) => {
    const needsOwn = wantsOwnAddress(service) || sharing.some((other) => collide(service, other));
    // The containers of a Docker daemon find the job and the API in the daemon's own network.
    if (needsOwn && !service.isPrivileged && !refusesOwnAddress(service)) return `${SUBNET}.${FIRST_SERVICE + at}`;
    sharing.push(service);
    return null;
  });
}

/**
 * Returns whether two services would listen on one port. If the settings of either name another port, its job may rely
 * on finding it there at `localhost`.
 */
function collide(one: ServicePorts, other: ServicePorts): boolean {
  const port = one.ports.find((wanted) => other.ports.includes(wanted));
  if (port === undefined) return false;
  const ofOne = new Set(settingsOf(one));
  const ofOther = new Set(settingsOf(other));
  // A setting that two equal servers have in common cannot keep them apart.
  const settings = one.repository === other.repository ? ofOne.symmetricDifference(ofOther) : ofOne.union(ofOther);
  const numbers = settings.values().flatMap((setting) => (PORT_SETTING.test(setting) && setting.match(NUMBER)) || []);
  return numbers.every((number) => Number(number) === port);
}

/** Returns the variables, and each argument with the one before it. */
function settingsOf({ env, words }: ServicePorts): readonly string[] {
  const variables = Object.entries(env).filter(([name]) => !OF_GITLAB.test(name));
  return [
    ...variables.map(([name, value]) => `${name}=${value}`),
    ...words.map((word, at) => `${words[at - 1] ?? ''} ${word}`),
  ];
}
