import { Rejection } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import { architectureOf } from '../../../../src/content/images/platform.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { CiJob, Image, CiService } from './ci-job.ts';
import { runnerKeys } from './runner-variables.ts';
import { type ValuePart, type CiVariable, Variables } from './variables.ts';

type ServiceSpec = NonNullable<JobSpec['services']>[number];

/** Two views of all variables of a job. */
export interface VariableViews {
  /** The view in which private values are unknown. */
  readonly variables: Variables;
  /** The view for expanding names, which also has the private values that GitLab does not mask. */
  readonly names: Variables;
}

export interface Containers {
  readonly fields: Pick<JobSpec, 'isolation' | 'image' | 'services'>;
  /** The constraints that select the machines for which the images are meant. */
  readonly constraints: readonly string[];
  /** Whether a helper handles the job's files outside its image, and gives the containers their variables. */
  readonly hasHelper: boolean;
  /** The keys of the job's variables that all services get. */
  readonly sharedVariables: readonly string[];
  /** The variables that each service has besides the shared ones. */
  readonly ownVariables: readonly OwnVariables[];
  readonly warnings: readonly string[];
  /**
   * The warnings for a job whose helper does not run. Its services then have only the values that are public and known
   * in advance.
   */
  readonly warningsWithoutHelper: readonly string[];
}

type OwnVariables = ReadonlyMap<string, readonly ValuePart[]>;

const NO_CONTAINERS = {
  fields: {},
  constraints: [],
  hasHelper: false,
  sharedVariables: [],
  ownVariables: [],
  warningsWithoutHelper: [],
} as const;

/**
 * Translates the image and the services of a job.
 * @throws Rejection `invalidRequest`
 */
export function containersOf(job: CiJob, views: VariableViews, level: number): Containers {
  const { variables, names } = views;
  const name = publicText(job.image?.name ?? '', names);
  if (job.image === null || name === '') {
    return { ...NO_CONTAINERS, warnings: job.services.length > 0 ? ['services are ignored without an image'] : [] };
  }
  const hasHelper = levelHas(level, 'spec.helper');
  const user = job.image.user && publicText(job.image.user, names);
  const image = { ...job.findImage(name), ...entrypointOf(job.image), ...(user && { user }) };
  const ownVariables = job.services.map((service) => ownVariablesOf(service, variables));
  const ownPrivate = ownVariables.flatMap((own) => [...own].filter(([, parts]) => parts.some(isPrivatePart)));
  if (!hasHelper && ownPrivate[0] !== undefined) throw needsHelper(ownPrivate[0][0]);
  const withheld = withheldWarnings([...withheldKeys(job, variables), ...ownPrivate.map(([key]) => key)]);
  const platforms = [job.image, ...job.services].map(({ platform = '' }) => publicText(platform, names));
  const ignoredUsers = job.services.some((service) => service.user)
    ? ['services:docker:user is ignored: the user of the image is used']
    : [];
  return {
    fields: { isolation: undefined, image, services: job.services.map((service) => serviceOf(service, job, views)) },
    constraints: [...new Set(platforms.filter((platform) => platform !== '').map(constraintOf))],
    hasHelper,
    sharedVariables: [...new Set([...runnerKeys(), ...job.publicKeys])],
    ownVariables,
    warnings: [...(hasHelper ? [] : withheld), ...ignoredUsers],
    warningsWithoutHelper: withheld,
  };
}

function ownVariablesOf({ variables }: CiService, ofJob: Variables): OwnVariables {
  const partsOf = (own: CiVariable): readonly ValuePart[] => {
    if (own.raw) return [own.value];
    // In `PASSWORD: $PASSWORD`, the reference means the variable of the job.
    const others = variables.filter(({ key }) => key !== own.key);
    return new Variables([...ofJob, ...others], 'runner').parts(own.value);
  };
  return new Map(variables.map((own) => [own.key, partsOf(own)]));
}

/** Returns the values of a service's variables that are public and known in advance. */
function knownVariablesOf(service: CiService, { publicKeys }: CiJob, ofJob: Variables): Record<string, string> {
  const shared = new Set([...runnerKeys(), ...publicKeys]);
  const all = new Map([
    ...[...ofJob]
      .filter(({ key, file }) => shared.has(key) && !file)
      .map((variable) => [variable.key, ofJob.partsOf(variable)] as const),
    ...ownVariablesOf(service, ofJob),
  ]);
  const known: Record<string, string> = {};
  for (const [key, parts] of all) {
    if (parts.every((part) => typeof part === 'string')) known[key] = parts.join('');
  }
  return known;
}

function serviceOf(service: CiService, job: CiJob, { variables, names }: VariableViews): ServiceSpec {
  const { findImage } = job;
  const { name: image, credentials } = findImage(publicText(service.name, names));
  const [alias, ...aliases] = service.aliases.map((written) => publicText(written, names));
  return {
    image,
    ...(credentials !== undefined && { credentials }),
    // The first name goes into `alias`, which also works below cluster level 3, unless it has an underscore, which only
    // `aliases` accepts.
    ...(alias?.includes('_')
      ? { aliases: [alias, ...aliases] }
      : { ...(alias && { alias }), ...(aliases.length > 0 && { aliases }) }),
    ...entrypointOf(service),
    ...(service.command !== null && { command: [...service.command] }),
    env: knownVariablesOf(service, job, variables),
  };
}

/** Returns the keys of the public variables that contain a private value, if the job has services. */
function withheldKeys({ services, publicKeys }: CiJob, variables: Variables): readonly string[] {
  if (services.length === 0) return [];
  return publicKeys.filter((key) => {
    const variable = variables.get(key);
    return variable !== undefined && variables.partsOf(variable).some(isPrivatePart);
  });
}

function withheldWarnings(keys: readonly string[]): readonly string[] {
  return keys.length > 0 ? [`services do not get variables with private values: ${[...new Set(keys)].join(', ')}`] : [];
}

function isPrivatePart(part: ValuePart): boolean {
  return typeof part !== 'string' && part.private === true;
}

function needsHelper(key: string): Rejection {
  return new Rejection(
    'invalidRequest',
    `${key} has a private value, which a service gets only from level 5 of the cluster on`,
  );
}

/** Returns the constraint for a platform. Nothing is emulated, so the job needs a machine of that architecture. */
function constraintOf(platform: string): string {
  const [system, architecture = system ?? ''] = platform.split('/');
  const known = architectureOf(architecture);
  if ((system === 'linux' || system === architecture) && ['amd64', 'arm64'].includes(known)) return `arch == ${known}`;
  throw new Rejection('invalidRequest', `docker:platform is ${platform}, not linux/amd64 or linux/arm64`);
}

/** Returns the `entrypoint` field for an image. GitLab's users write `[""]` to remove the entrypoint. */
function entrypointOf({ entrypoint }: Image): { readonly entrypoint?: string[] } {
  return entrypoint?.length ? { entrypoint: entrypoint.filter((part) => part !== '') } : {};
}

function publicText(text: string, variables: Variables): string {
  for (const part of variables.parts(text)) if (typeof part !== 'string' && part.private) throw isPrivate(part.key);
  return variables.expand(text);
}

function isPrivate(key: string): Rejection {
  return new Rejection('invalidRequest', `${key} is private, so it cannot be in the name or the user of an image`);
}
