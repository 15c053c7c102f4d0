// The containers of a job share one network, so a service is at `localhost` too. A service that needs its own ports gets
// another network instead, and a bridge in the job's network connects them all.
import { refusesOwnAddress, wantsOwnAddress } from '../../../../src/jobs/isolation.ts';

/** What decides whether a service needs its own address. */
export interface ServicePorts {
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

/** The ways in which a variable or an argument chooses a port. The group of each contains the port. */
const PORT_SETTINGS = [
  // `PGPORT=5433`, `--listen 0.0.0.0:81`
  /(?:(?<!re|sup|ex|im|trans)port|addr|listen|bind|urls)[\w.-]*[=:\s]+(\S+)/gi,
  // `-p 5433`, `-P3307`
  /(?:^|[\s=])-p[\s=]?(\d+)\b/gi,
  // `:81`, `localhost:81`
  /(?:^|[\s=,/*+\]]|0\.0\.0\.0|127\.0\.0\.1|localhost):(\d+)(?![\w.])/g,
];
/** A number that is no part of an address or a name, such as `db-01`. */
const NUMBER = /(?<![\w.]|\w-)\d{2,5}(?![\w.])/g;
const OPTION = /^--?[\w.-]+/;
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
    // A service that refuses its own address does not use the port that it declares.
    if (!refusesOwnAddress(service)) sharing.push(service);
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
  // A setting that names the same ports in both, such as a variable of a GitLab job, is not meant to keep them apart.
  const ofOne = portSettingsOf(one);
  const ofOther = portSettingsOf(other);
  const differing = [...ofOne, ...ofOther].filter(([key]) => !ofOne.has(key) || !ofOther.has(key));
  return differing.flatMap(([, ports]) => ports).every((named) => named === port);
}

/** Returns the ports that each variable and each argument names, by a key of its name and these ports. */
function portSettingsOf({ env, words }: ServicePorts): ReadonlyMap<string, readonly number[]> {
  const variables = Object.entries(env).filter(([name]) => !OF_GITLAB.test(name));
  const settings = [
    ...variables.map(([name, value]) => ({ name, text: `${name}=${value}` })),
    ...words.map((word, at) => {
      const option = OPTION.exec(word)?.[0];
      if (option !== undefined) return { name: option, text: word };
      const previous = words[at - 1] ?? '';
      // Such a word is the value of the previous one, unless that has its own.
      return previous.includes('=') ? { name: '', text: word } : { name: previous, text: `${previous} ${word}` };
    }),
  ];
  return new Map(
    settings.map(({ name, text }) => {
      const ports = portsNamedIn(text);
      return [`${name} ${ports.join()}`, ports];
    }),
  );
}

function portsNamedIn(setting: string): readonly number[] {
  const values = PORT_SETTINGS.flatMap((pattern) => Array.from(setting.matchAll(pattern), ([, value = '']) => value));
  return values.flatMap((value) => value.match(NUMBER) ?? []).map(Number);
}
