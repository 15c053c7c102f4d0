import { z } from 'zod';
import { secretName } from '../access/secret.ts';
import { identifier, shortText, textWithoutNul } from '../base/fields.ts';
import { DRIVER_KINDS, type DriverKind, type DriverSettings } from './pool.ts';

/** The field `driver` of a pool: the options of each kind of driver, and at the end `driverSchema`, their union. */

export const commandOptions = z.strictObject({
  parameters: z
    .record(identifier, z.union([textWithoutNul, z.number(), z.boolean()]))
    .superRefine((parameters, context) => {
      for (const [key, value] of Object.entries(parameters)) {
        if (!key.endsWith('Secret') || secretName.safeParse(value).success) continue;
        context.addIssue({ code: 'custom', path: [key], message: 'must be the name of a secret' });
      }
    })
    .optional()
    .describe(
      'Values to pass to the program. If a key ends in `Secret`, its value names a secret, and the program gets the value of that secret.',
    ),
});

export type CommandOptions = z.output<typeof commandOptions>;

const slurmName = z.string().regex(/^\w[\w.@+-]{0,127}$/, 'must be a name of letters, digits and _.@+-');

export const slurmOptions = z.strictObject({
  partition: z
    .string()
    .regex(/^\w[\w.,+-]{0,255}$/, 'must be the name of a partition, or several with commas')
    .optional()
    .describe('The Slurm partition, or several separated by commas. Default: the default partition of Slurm.'),
  account: slurmName.optional().describe('The Slurm account that is charged.'),
  qos: slurmName.optional().describe('The Slurm quality of service (QOS).'),
  constraint: z
    .string()
    .regex(/^[\w[(][\w.,:=&|*()[\]+-]{0,255}$/, 'must be an expression of features, such as "intel&ib"')
    .optional()
    .describe('The features that a Slurm node must have.'),
  gres: z
    .string()
    .regex(/^\w[\w.,:/+-]{0,255}$/, 'must be a list of generic resources, such as "gpu:a100:2"')
    .optional()
    .describe('The generic resources (GRES) to request. Default: `gpu:N` for the GPUs of the machine.'),
});

export type SlurmOptions = z.output<typeof slurmOptions>;

const CERTIFICATES_LENGTH = 64 * 1024;
const TEMPLATE_LENGTH = 64 * 1024;

const strings = z.record(z.string(), z.string());
const named = z.looseObject({ name: z.string() });

/**
 * The schema of a Pod template. It checks only the fields that the driver reads, and the API server checks the others.
 */
const podTemplate = z
  .strictObject({
    metadata: z.strictObject({ labels: strings.optional(), annotations: strings.optional() }).optional(),
    spec: z
      .looseObject({
        containers: z
          .array(
            named.extend({
              env: z.array(named).optional(),
              volumeMounts: z.array(named).optional(),
              args: z.array(z.string()).optional(),
            }),
          )
          .optional(),
        volumes: z.array(named).optional(),
      })
      .optional(),
  })
  .refine((template) => JSON.stringify(template).length <= TEMPLATE_LENGTH, 'is too long')
  .refine(({ spec }) => (spec?.['restartPolicy'] ?? 'Never') === 'Never', {
    path: ['spec', 'restartPolicy'],
    message: 'must be Never, because the token of a machine admits one worker',
  })
  .refine(({ spec }) => (spec?.containers ?? []).every(({ name }, index) => name === 'worker' && index === 0), {
    path: ['spec', 'containers'],
    message: 'may have only the container "worker"; put sidecars into initContainers, with restartPolicy Always',
  });

export const kubernetesOptions = z
  .strictObject({
    image: textWithoutNul.min(1).describe('The image of the workers. Its entrypoint must be `quorate`.'),
    namespace: z
      .string()
      .regex(/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/, 'must be the name of a namespace')
      .optional()
      .describe('The namespace of the Pods. Default: the namespace of the engine.'),
    template: podTemplate.optional().describe('A Pod template, which is merged with the container `worker`.'),
    gpuResource: textWithoutNul
      .min(1)
      .optional()
      .describe('The name of the Kubernetes resource for GPUs. Default: `nvidia.com/gpu`.'),
    server: z
      .url({ protocol: /^https$/ })
      .optional()
      .describe('The URL of the Kubernetes API server. Default: the server of the engine.'),
    serverCa: z
      .string()
      .max(CERTIFICATES_LENGTH)
      .optional()
      .describe('The CA certificates that verify `server`, in PEM format.'),
    tokenSecret: secretName.optional().describe('The secret with the bearer token for `server`.'),
  })
  .refine(({ server, tokenSecret }) => (server === undefined) === (tokenSecret === undefined), {
    message: 'server and tokenSecret must be set together',
  })
  .refine(({ server, serverCa }) => server !== undefined || serverCa === undefined, {
    message: 'serverCa needs server',
  });

export type KubernetesOptions = z.output<typeof kubernetesOptions>;

const NOMAD_LIST_LENGTH = 32;

const nomadName = z.string().regex(/^\w[\w.-]{0,127}$/, 'must be a name of letters, digits and _.-');

/** The options that describe the job which the driver registers. */
const NOMAD_JOB_FIELDS = [
  'taskDriver',
  'image',
  'datacenters',
  'nodePool',
  'constraints',
  'mhzPerCpu',
  'gpuDevice',
] as const;

export const nomadOptions = z
  .strictObject({
    namespace: nomadName.optional().describe('The Nomad namespace. Default: `default`.'),
    region: nomadName.optional().describe('The Nomad region. Default: the region of the agent.'),
    tokenSecret: secretName.optional().describe('The secret with the ACL token.'),
    job: nomadName
      .optional()
      .describe('The name of your own parameterized Nomad job. Default: the driver registers one.'),
    taskDriver: z
      .enum(['exec', 'raw_exec', 'docker'])
      .optional()
      .describe('The Nomad task driver. Default: `docker` with an image, otherwise `exec`.'),
    image: shortText.min(1).optional().describe('The image of the workers. It must contain `/bin/sh` and `quorate`.'),
    datacenters: z
      .array(shortText.min(1))
      .min(1)
      .max(NOMAD_LIST_LENGTH)
      .optional()
      .describe('The Nomad datacenters to use. Default: all.'),
    nodePool: nomadName.optional().describe('The Nomad node pool. Default: the node pool of the namespace.'),
    constraints: z
      .array(z.strictObject({ attribute: shortText, operator: shortText.optional(), value: shortText.optional() }))
      .max(NOMAD_LIST_LENGTH)
      .optional()
      .describe('Placement constraints, as in a Nomad job.'),
    mhzPerCpu: z
      .int()
      .min(1)
      .max(100_000)
      .optional()
      .describe('The CPU time to reserve for each processor, in MHz. Default: whole cores are reserved.'),
    gpuDevice: shortText.min(1).optional().describe('The name of the Nomad device for GPUs. Default: `nvidia/gpu`.'),
  })
  .superRefine((options, context) => {
    const refuse = (field: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [field], message });
    const { job, taskDriver, image } = options;
    if (job !== undefined) {
      for (const field of NOMAD_JOB_FIELDS) if (options[field] !== undefined) refuse(field, 'must not be set with job');
    } else if (taskDriver !== undefined && (taskDriver === 'docker') !== (image !== undefined)) {
      refuse('image', 'must be set for the task driver docker, and for no other');
    }
  });

export type NomadOptions = z.output<typeof nomadOptions>;

const EC2_LIST_LENGTH = 16;
/** The maximum number of tags. EC2 allows 50, and the driver adds its own. */
const EC2_TAGS_MAX = 40;
/** The maximum length of `setup`, which is half of what EC2 accepts as user data. */
const EC2_SETUP_LENGTH = 8 * 1024;

function ec2Id(prefix: string): z.ZodString {
  return z.string().regex(new RegExp(`^${prefix}-[0-9a-f]{8,17}$`), `must be an id such as ${prefix}-0123abcd`);
}

function ec2List(item: z.ZodString): z.ZodOptional<z.ZodArray<z.ZodString>> {
  return z.array(item).min(1).max(EC2_LIST_LENGTH).optional();
}

export const ec2Options = z
  .strictObject({
    region: z.string().regex(/^[a-z]{2,4}(?:-[a-z]{1,16}){1,2}-\d{1,2}$/, 'must be a region such as eu-west-1'),
    launchTemplate: z
      .string()
      .regex(/^[\w()./-]{3,128}$/, 'must be the id or name of a launch template')
      .optional(),
    launchTemplateVersion: z
      .union([z.int().min(1), z.enum(['$Latest', '$Default'])])
      .optional()
      .describe('The version of the launch template. Default: `$Default`.'),
    image: ec2Id('ami').optional().describe('The id of the AMI. It must run its user data as a script.'),
    instanceTypes: ec2List(
      z.string().regex(/^[a-z0-9-]{1,32}\.[a-z0-9-]{1,32}$/, 'must be a type such as m7i.large'),
    ).describe('The instance types, in order of preference.'),
    subnets: ec2List(ec2Id('subnet')).describe('The subnets, one for each availability zone, in order of preference.'),
    securityGroups: ec2List(ec2Id('sg')),
    instanceProfile: z
      .string()
      .regex(/^[\w+=,.@-]{1,128}$/, 'must be the name of an instance profile')
      .optional(),
    spot: z.boolean().optional(),
    tags: z
      .record(z.string().min(1).max(128), z.string().max(256))
      .refine((tags) => Object.keys(tags).length <= EC2_TAGS_MAX, `must be at most ${EC2_TAGS_MAX} tags`)
      .refine(
        (tags) => !Object.keys(tags).some((key) => /^(?:aws|quorate):/i.test(key)),
        'must not have names that begin with aws: or quorate:',
      )
      .optional(),
    setup: z
      .string()
      .max(EC2_SETUP_LENGTH)
      .optional()
      .describe('Shell commands that run on the instance before the worker starts.'),
    program: ec2List(z.string().min(1).max(256)).describe(
      'The command that runs `quorate` on the instance, as a list of words.',
    ),
    accessKeyIdSecret: secretName
      .optional()
      .describe('The secret with the AWS access key id. Default: the credentials of the member.'),
    secretAccessKeySecret: secretName.optional(),
    sessionTokenSecret: secretName.optional(),
  })
  .superRefine((options, context) => {
    const expectField = (field: keyof typeof options, when: string): void => {
      if (options[field] === undefined) {
        context.addIssue({ code: 'custom', path: [field], message: `must be set ${when}` });
      }
    };
    if (options.launchTemplate === undefined) {
      expectField('image', 'without launchTemplate');
      expectField('instanceTypes', 'without launchTemplate');
    }
    if (options.launchTemplateVersion !== undefined) expectField('launchTemplate', 'with launchTemplateVersion');
    if ((options.accessKeyIdSecret ?? options.secretAccessKeySecret ?? options.sessionTokenSecret) !== undefined) {
      expectField('accessKeyIdSecret', 'with the other secrets');
      expectField('secretAccessKeySecret', 'with the other secrets');
    }
  });

export type Ec2Options = z.output<typeof ec2Options>;

export const fleetingOptions = z.strictObject({
  start: z
    .enum(['template', 'ssh'])
    .default('template')
    .describe('What starts the worker: the template of the instance group, or one SSH command of the member.'),
  credentialsSecret: secretName
    .optional()
    .describe('The secret that the plugin gets in the variable that its engine names in `credentialsVariable`.'),
});

export type FleetingOptions = z.output<typeof fleetingOptions>;

const engine = z
  .string()
  .regex(/^[A-Za-z0-9][\w.-]{0,63}$/, 'must be a name of letters, digits and ._-')
  .optional()
  .describe('The name of an engine in the configuration of the members. Default: the value of `kind`.');

export const driverSchema = z.discriminatedUnion(
  'kind',
  [
    z.strictObject({ kind: z.literal('local'), engine }),
    kubernetesOptions.safeExtend({ kind: z.literal('kubernetes'), engine }),
    slurmOptions.safeExtend({ kind: z.literal('slurm'), engine }),
    nomadOptions.safeExtend({ kind: z.literal('nomad'), engine }),
    ec2Options.safeExtend({ kind: z.literal('ec2'), engine }),
    fleetingOptions.safeExtend({ kind: z.literal('fleeting'), engine }),
    commandOptions.safeExtend({ kind: z.literal('command'), engine }),
  ],
  `must be one of ${DRIVER_KINDS.join(', ')}`,
);

/**
 * The options that decide which machines a driver lists. For `command`, all parameters count, because only its program
 * knows their meaning.
 */
const PLACES: Readonly<Record<DriverKind, readonly string[]>> = {
  local: [],
  kubernetes: ['namespace', 'server'],
  slurm: [],
  nomad: ['namespace', 'region', 'job'],
  ec2: ['region'],
  fleeting: ['start'],
  command: ['parameters'],
};

export function toDriverSettings({
  kind,
  engine: name = kind,
  ...options
}: z.output<typeof driverSchema>): DriverSettings {
  const place = Object.entries(options).filter(([key]) => PLACES[kind].includes(key));
  // Skip the Pod template: its fields that end in `Secret` name secrets of Kubernetes, not of this cluster.
  const secrets = [...new Set(secretsIn({ ...options, template: null }))];
  return {
    kind,
    engine: name,
    options,
    ...(place.length > 0 && { place: Object.fromEntries(place) }),
    ...(secrets.length > 0 && { secrets }),
  };
}

function secretsIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, part]: [string, unknown]) =>
    key.endsWith('Secret') && typeof part === 'string' ? [part] : secretsIn(part),
  );
}
