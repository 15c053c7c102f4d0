import { isAbsolute, resolve } from 'node:path';
import { z } from 'zod';
import { identifier, labelValue } from '../../../src/base/fields.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import { expandSizeUnit, parseDuration, parseSize } from '../../../src/base/units.ts';
import { ISOLATIONS } from '../../../src/jobs/isolation.ts';
import { devices, resources } from '../../../src/resources/resource-settings.ts';
import { parseMirroredRegistry } from '../../blobs/index.ts';
import { parseAddress, type Address } from '../../platform/net/address.ts';
import { enginesOfKinds, namedEngines } from '../../pools/index.ts';
import { LOG_LEVELS } from './config.ts';

// The settings of a node, by their names in the configuration file. Flags and environment variables contain the same
// values as text. Each source is validated separately, so that an error names the source of the wrong value.

const JOIN_TOKEN_PREFIX = 'qj1_';

function parsedBy<Value>(parse: (text: string) => Value, what: string): z.ZodType<Value> {
  return z.union([z.string(), z.number()], `must be ${what}`).transform((input, context) => {
    try {
      return parse(String(input));
    } catch {
      context.addIssue(`must be ${what}`);
      return z.NEVER;
    }
  });
}

function orThrow<Value>(value: Value | null): Value {
  if (value === null) throw new TypeError('cannot be parsed');
  return value;
}

const address: z.ZodType<Address> = parsedBy(
  (text) => orThrow(parseAddress(text)),
  'HOST:PORT with a port up to 65535, such as 127.0.0.1:8750',
);

const peer = z
  .string()
  .refine(
    (text) => text.startsWith(JOIN_TOKEN_PREFIX) || text.startsWith('/') || parseAddress(text) !== null,
    `must be a join token (${JOIN_TOKEN_PREFIX}…), @FILE containing one, or HOST:PORT`,
  );
const advertised = z
  .string()
  .refine((text) => text.startsWith('/') || (parseAddress(text)?.port ?? 0) > 0, 'must be HOST:PORT or a multiaddr');
const hostName = z.string().regex(/^[^\s/]+$/, 'must be a host name or NAME:PORT');
const registry = parsedBy(
  (text) => orThrow(parseMirroredRegistry(text)),
  'a registry host, such as docker.io or registry.example:5000',
);

const cpu = z.coerce
  .number<string | number>('must be a number of processors, such as 4 or 0.5')
  .positive()
  .max(100_000);
const size = parsedBy((text) => parseSize(expandSizeUnit(text)), 'a size, such as 512MiB, 8GiB or 8G').pipe(
  z.number().positive(),
);
const duration = parsedBy((text) => parseDuration(text), 'a duration, such as 300ms or 10s').pipe(
  z.number().positive(),
);

const GPUS = 'must be a whole number of GPUs, such as 2';
const COPIES = `must be a number of copies, from 1 to ${LIMITS.blobCopies}`;

const labels = z
  .record(z.string(), labelValue)
  .refine(
    (all) => Object.keys(all).every((name) => identifier.safeParse(name).success),
    'must have names of letters, digits and ._/-',
  )
  .refine((all) => Object.keys(all).length <= LIMITS.labels, `must be at most ${LIMITS.labels} labels`);

const yesOrNo = z.union([z.boolean(), z.enum(['1', 'true', 'yes', '0', 'false', 'no'])], 'must be true or false');
const flag = yesOrNo.transform((value) => value === true || value === '1' || value === 'true' || value === 'yes');

/** An origin as browsers send it. `*` is not allowed, because any web page could then use the API of its visitor. */
const origin = z
  .string()
  .refine(
    (text) => /^https?:/.test(text) && URL.canParse(text) && new URL(text).origin === text,
    'must be an origin such as https://jobs.example, without a path',
  );

const apiUrl = parsedBy((text) => {
  const url = new URL(text);
  if (!/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) throw new TypeError('not only an origin');
  return url.origin;
}, 'a URL without a path, such as https://node-1.example:8750').pipe(z.string().max(LIMITS.nameLength));

const sandboxPath = z
  .string()
  .refine((path) => isAbsolute(path) && !path.includes('\0'), 'must be an absolute path')
  .transform((path) => resolve(path))
  .refine(
    (path) => !/^\/(tmp)?$|^\/(etc|proc|dev|sys)(\/|$)/.test(path),
    'must not be / or /tmp, nor in /etc, /proc, /dev or /sys: sandboxes have their own',
  );

/** The schema of the named engines. A flag or a variable gives the object as JSON text. */
const engines = z.preprocess((given, context) => {
  try {
    return typeof given === 'string' ? parseJson(given) : given;
  } catch {
    context.addIssue('must be JSON, such as {"batch": {"kind": "slurm"}}');
    return z.NEVER;
  }
}, namedEngines);

export const settingsSchema = z
  .strictObject({
    data: z.string().min(1),
    http: address,
    httpTlsCert: z.string().min(1),
    httpTlsKey: z.string().min(1),
    p2p: address,
    grpc: address,
    grpcTlsCert: z.string().min(1),
    grpcTlsKey: z.string().min(1),
    join: z.array(peer).max(64),
    bootstrap: flag,
    /** Whether this node runs jobs. */
    runner: flag,
    cpu,
    gpu: z.coerce.number<string | number>(GPUS).int(GPUS).min(0, GPUS).max(100_000),
    memory: size,
    resources,
    devices,
    adbServer: address.refine(({ port }) => port > 0, 'must have the port of the server, such as 127.0.0.1:5037'),
    labels,
    isolation: z
      .array(z.enum(ISOLATIONS, `must be one of ${ISOLATIONS.join(', ')}`))
      .refine(
        (ways) => ways.some((way) => way !== 'image'),
        'must contain process or sandbox, for jobs without an image',
      ),
    sandboxPath: z.array(sandboxPath).max(64),
    jobUser: z.string().min(1).max(LIMITS.nameLength),
    privileged: flag,
    /** Whether clients may start commands in running jobs. */
    exec: flag,
    advertise: z.array(advertised).max(16),
    advertiseUrl: apiUrl,
    allowHosts: z.array(hostName).max(64),
    allowOrigins: z.array(origin).max(64),
    allowFetch: z.array(hostName).max(64),
    mirror: z.array(registry).max(64),
    cacheProperty: z.array(z.string().min(1)).max(64),
    allowClientEnv: z.array(z.string().min(1)).max(1024),
    engine: enginesOfKinds,
    engines,
    killJobs: flag,
    /** Whether the start that creates a cluster prints its tokens. */
    printTokens: flag,
    bulk: address,
    blobSpace: size,
    blobCopies: z.coerce.number<string | number>(COPIES).int(COPIES).min(1, COPIES).max(LIMITS.blobCopies, COPIES),
    logLevel: z.enum(LOG_LEVELS, `must be one of ${LOG_LEVELS.join(', ')}`),
    tick: duration,
    election: duration,
    heartbeat: duration,
    runnerLease: duration,
    runnerLostAfter: duration,
    compareState: duration,
  })
  .partial();

export type NodeSettings = z.output<typeof settingsSchema>;
export type SettingName = keyof NodeSettings;
/** The settings of one source before validation. */
export type RawSettings = Readonly<Partial<Record<SettingName, unknown>>>;

/** Every setting with its flag. The environment variable is derived from it: `--runner-lease`, QUORATE_RUNNER_LEASE. */
export const FLAG_OF: Readonly<Record<SettingName, string>> = {
  data: '--data',
  http: '--http',
  httpTlsCert: '--http-tls-cert',
  httpTlsKey: '--http-tls-key',
  p2p: '--p2p',
  grpc: '--grpc',
  grpcTlsCert: '--grpc-tls-cert',
  grpcTlsKey: '--grpc-tls-key',
  join: '--join',
  bootstrap: '--bootstrap',
  runner: '--no-runner',
  cpu: '--cpu',
  gpu: '--gpu',
  memory: '--memory',
  resources: '--resource',
  devices: '--device',
  adbServer: '--adb-server',
  labels: '--label',
  isolation: '--isolation',
  sandboxPath: '--sandbox-path',
  jobUser: '--job-user',
  privileged: '--privileged',
  exec: '--no-exec',
  advertise: '--advertise',
  advertiseUrl: '--advertise-url',
  allowHosts: '--allow-host',
  allowOrigins: '--allow-origin',
  allowFetch: '--allow-fetch',
  mirror: '--mirror',
  cacheProperty: '--cache-property',
  allowClientEnv: '--allow-client-env',
  engine: '--engine',
  engines: '--engines',
  killJobs: '--kill-jobs',
  printTokens: '--no-print-tokens',
  bulk: '--bulk',
  blobSpace: '--blob-space',
  blobCopies: '--blob-copies',
  logLevel: '--log-level',
  tick: '--tick',
  election: '--election',
  heartbeat: '--heartbeat',
  runnerLease: '--runner-lease',
  runnerLostAfter: '--runner-lost-after',
  compareState: '--compare-state',
};

export const SETTING_NAMES = Object.keys(FLAG_OF) as readonly SettingName[];

/** Returns the name of the environment variable for a setting. */
export function variableOf(name: SettingName): string {
  return `QUORATE_${FLAG_OF[name].slice(2).replaceAll('-', '_').toUpperCase()}`;
}
