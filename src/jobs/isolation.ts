import { z } from 'zod';
import { secretName } from '../access/secret.ts';
import { Rejection } from '../base/errors.ts';
import { envVariablesSchema, commandWords, shortText } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import type { Constraint } from '../resources/constraint.ts';

/**
 * How a job is separated from its machine and from other jobs, from the weakest to the strongest. `process`: it sees
 * the machine as any process does. `sandbox`: it sees the machine's system files, read-only. `image`: it has its own
 * root file system.
 */
export const ISOLATIONS = ['process', 'sandbox', 'image'] as const;
export type Isolation = (typeof ISOLATIONS)[number];

/**
 * The syntax of an image's name: a path with an optional registry, tag and digest. It excludes command-line options and
 * paths of the machine.
 */
const IMAGE_NAME =
  /^(QUORATE_REGISTRY\.invalid\/|[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?\/)?[a-z0-9][a-z0-9._-]*(\/[a-z0-9][a-z0-9._-]*)*(:[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(@sha256:[0-9a-f]{64})?$/;
export const imageName = z
  .string()
  .max(LIMITS.imageNameLength)
  .regex(IMAGE_NAME, 'must be the name of an image, as debian:12 or registry.example.com/team/app:1');

const imageSchema = z.strictObject({
  name: imageName.describe('The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`.'),
  entrypoint: commandWords
    .optional()
    .describe("Replaces the image's entrypoint. If the list is empty, `command` is run directly."),
  user: shortText.min(1).optional().describe('The user that the container runs as: a name, a number, or `USER:GROUP`.'),
  credentials: secretName
    .optional()
    .describe("The name of a secret of the job's project that contains `USER:PASSWORD` for the registry."),
});

const serviceSchema = z.strictObject({
  image: imageName,
  alias: z
    .string()
    .regex(/^[A-Za-z0-9]([A-Za-z0-9.-]{0,61}[A-Za-z0-9])?$/, 'must be a host name')
    .optional()
    .describe('A host name by which the job reaches the service, besides those made from the name of the image.'),
  aliases: z
    .array(z.string().regex(/^[A-Za-z0-9_]([A-Za-z0-9._-]{0,61}[A-Za-z0-9_])?$/, 'must be a host name'))
    .max(LIMITS.serviceAliases)
    .optional()
    .describe('Further host names of the service. They may contain underscores.'),
  entrypoint: commandWords.optional(),
  command: commandWords.optional(),
  env: envVariablesSchema.optional(),
  credentials: imageSchema.shape.credentials,
  optional: z
    .literal(true)
    .optional()
    .describe('If the service ends before it listens on its port, the job runs with a warning instead of failing.'),
  privileged: z
    .literal(true)
    .optional()
    .describe(
      'Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it.',
    ),
});

const helperSchema = z.strictObject({
  before: commandWords
    .min(1)
    .optional()
    .describe(
      'A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`.',
    ),
  after: commandWords
    .min(1)
    .optional()
    .describe(
      'A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails.',
    ),
});

/** Where a job in a sandbox or an image sees its folders. Tools write these paths into their results. */
export const ISOLATED_PATHS = { work: '/quorate/work', outputs: '/quorate/outputs' } as const;

/**
 * The variable of `env` that makes `helper.before` run in the job's image. It is not a field of the spec, because
 * workers of version 0.5 must still take the job, and they ignore a variable.
 */
export const BEFORE_IN_IMAGE = 'QUORATE_BEFORE_IN_IMAGE';

/** The variable of `env` that lets `helper.after` use the files of all users of the job, as the job's root can. */
export const AFTER_FOR_ALL_USERS = 'QUORATE_AFTER_FOR_ALL_USERS';

/** The variable of a job in an image, or of a service, that sets the size of its `/dev/shm`. */
export const SHM_SIZE = 'QUORATE_SHM_SIZE';

/** Returns whether a service asks for a network of its own. A variable asks, because every client can set one. */
export function wantsOwnAddress({ env }: { readonly env?: Readonly<Record<string, string>> | undefined }): boolean {
  return env?.['QUORATE_OWN_ADDRESS'] === 'true';
}

/** Returns whether a service asks to share its job's network, although its ports seem to be taken there. */
export function refusesOwnAddress({ env }: { readonly env: Readonly<Record<string, string>> }): boolean {
  return env['QUORATE_OWN_ADDRESS'] === 'false';
}

/** Where `helper.before` in the job's image sees the helper's image, and its programs that work in any image. */
export const HELPER_FOLDERS = { image: '/quorate/helper', programs: '/quorate/helper/portable/bin' } as const;
/** The variable with the folder of these programs. It is set only while `helper.before` runs in the job's image. */
export const HELPER_PROGRAMS = 'QUORATE_HELPER_PROGRAMS';
/** The command in that folder that starts the machine's Node.js, given its path and its arguments. */
export const START_NODE = 'start-node';

/** The name of the folder of `buildsFolder`, both in the work folder and in the root of a sandbox or a container. */
export const BUILDS_FOLDER = 'builds';

/** The fields of the job spec that separate a job from others. */
export const isolationFields = {
  isolation: z
    .enum(['process', 'sandbox'])
    .optional()
    .describe(
      'How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides.',
    ),
  image: z
    .union([imageName, imageSchema], 'must be the name of an image, or an object with its name')
    .optional()
    .describe('The container image to run the job in. `command` is passed to its entrypoint.'),
  services: z
    .array(serviceSchema)
    .max(LIMITS.services)
    .optional()
    .describe('Containers that run alongside a job with an `image`, such as databases.'),
  helper: helperSchema
    .optional()
    .describe(
      "Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs.",
    ),
  buildsFolder: z
    .literal(true)
    .optional()
    .describe(
      'In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services.',
    ),
  network: z
    .enum(['outgoing', 'none'])
    .optional()
    .describe(
      'Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster.',
    ),
};

type ImageSpec = z.infer<typeof imageSchema>;
type ServiceSpec = z.infer<typeof serviceSchema>;

interface Isolated {
  readonly isolation?: 'process' | 'sandbox' | undefined;
  readonly image?: string | ImageSpec | undefined;
  readonly services?: readonly ServiceSpec[] | undefined;
  readonly helper?: object | undefined;
  readonly network?: 'outgoing' | 'none' | undefined;
  readonly command: readonly string[];
  readonly reuse?: { readonly system?: string | undefined } | undefined;
}

/** Returns the isolation that a spec asks for, or null if it leaves the choice to its queue or its machine. */
export function isolationOf({ isolation, image }: Pick<Isolated, 'isolation' | 'image'>): Isolation | null {
  return image === undefined ? (isolation ?? null) : 'image';
}

/** Whether a job has a privileged service, which is root on its machine. It tolerates malformed specs from the log. */
export function isPrivileged({ services }: Pick<Isolated, 'services'>): boolean {
  return Array.isArray(services) && services.some((service) => service?.privileged !== undefined);
}

/** Returns the names of the images of a job and its services. */
export function imagesOf({ image, services }: Isolated): readonly string[] {
  const all = [image, ...(Array.isArray(services) ? services.map((service) => service?.image) : [])];
  return all.map((one) => (typeof one === 'object' ? one?.name : one)).filter((name) => typeof name === 'string');
}

/** Returns the spec with other names for its image and for those of its services. */
export function withImageNames<Spec extends Isolated>(spec: Spec, rename: (name: string) => string): Spec {
  const { image, services } = spec;
  return {
    ...spec,
    ...(image && { image: typeof image === 'string' ? rename(image) : { ...image, name: rename(image.name) } }),
    // Malformed commands may have any value here.
    ...(Array.isArray(services) && { services: services.map((one) => ({ ...one, image: rename(one?.image) })) }),
  };
}

/** Returns the host names that the spec gives to a service. */
export function aliasesOf({ alias, aliases = [] }: Pick<ServiceSpec, 'alias' | 'aliases'>): readonly string[] {
  return alias === undefined ? aliases : [alias, ...aliases];
}

/** The label by which a pool's machine says why a declared isolation does not work. */
export const ISOLATION_PROBLEM_LABEL = 'isolation.problem';

/** Returns the label by which a runner says that it offers an isolation, or privileged services. */
export function isolationLabel(isolation: Isolation | 'privileged'): string {
  return `isolation.${isolation}`;
}

/** The value of an `isolationLabel` on a runner that offers the isolation. */
export const OFFERED = 'yes';

/** Returns the constraint that selects the runners which offer the isolation. */
export function isolationConstraint(isolation: Isolation | 'privileged'): Constraint {
  return { label: isolationLabel(isolation), operator: 'in', values: [OFFERED] };
}

/** Whether a job runs in a sandbox because it asks for reuse, and neither chooses an isolation nor names its system. */
export function getsSandboxForReuse(spec: Pick<Isolated, 'isolation' | 'image' | 'reuse'>): boolean {
  return spec.reuse !== undefined && spec.reuse.system === undefined && isolationOf(spec) === null;
}

/** @throws Rejection `invalidRequest` for fields that contradict each other */
export function expectIsolationFits(spec: Isolated): void {
  const { isolation, image, services = [], helper, network, command: program } = spec;
  if (image !== undefined && isolation !== undefined)
    throw contradiction('isolation', 'must be omitted, because an image already isolates the job');
  if (image === undefined && services.length > 0)
    throw contradiction('services', 'only jobs with an image can have them');
  if (image === undefined && helper !== undefined)
    throw contradiction('helper', 'only jobs with an image can have one');
  if (network === 'none' && image === undefined && isolation !== 'sandbox' && !getsSandboxForReuse(spec))
    throw contradiction('network', '"none" needs a sandbox or an image');
  if (program.length === 0 && image === undefined)
    throw contradiction('command', 'only jobs with an image can leave it empty');
}

function contradiction(field: string, message: string): Rejection {
  return new Rejection('invalidRequest', `${field}: ${message}`, { field });
}
