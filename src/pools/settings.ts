import { z } from 'zod';
import { checkInput, misspeltField } from '../base/check-input.ts';
import { Rejection } from '../base/errors.ts';
import { fieldPath, identifier, labelValue, stringParsedBy, shortText, textWithoutNul } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { expandSizeUnit, formatDuration, parseDuration, parseSize } from '../base/units.ts';
import { isolationLabel, ISOLATIONS, OFFERED } from '../jobs/isolation.ts';
import { resourcesSchema } from '../jobs/spec.ts';
import { deviceAmounts, deviceLabels } from '../resources/devices.ts';
import { devices } from '../resources/resource-settings.ts';
import { mapAmounts, toMilli } from '../resources/resources.ts';
import { driverSchema, toDriverSettings } from './driver-settings.ts';
import type { PoolMachineSettings, PoolSettings, SparePeriod } from './pool.ts';

/** The settings of a pool as users write them, and their conversion to and from the form of the state. */

/** The schema of a pool's name. The name begins the names of the pool's machines, which are DNS labels. */
export const poolName = z
  .string()
  .regex(
    /^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/,
    'must be at most 40 lower-case letters, digits and hyphens, beginning with a letter',
  );

const DAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] as const;
const DAY_MINUTES = 24 * 60;
const LONGEST_MS = 365 * DAY_MINUTES * 60_000;
/** The shortest allowed lifetime. A worker ends its jobs 20 s before its deadline. */
const LIFETIME_MIN_MS = 60_000;
const SPARE_FACTOR_MAX = 10;
/** The labels that a worker gets from its pool, its isolations and its devices. */
const SET_BY_WORKER = /^(?:pool$|runner\.id$|isolation\.|device\/)/;

function duration(minMs: number) {
  const message = `must be from ${formatDuration(minMs)} to ${formatDuration(LONGEST_MS)}`;
  const inRange = stringParsedBy(parseDuration, (ms) => (ms < minMs || ms > LONGEST_MS ? message : null));
  return z.string('must be a duration with a unit, such as "90s"').pipe(inRange);
}

function size(min: number, max: number) {
  return resourcesSchema.shape.memory.unwrap().refine((given) => bytesOf(given) >= min && bytesOf(given) <= max, {
    error: `must be from ${min / 2 ** 20}MiB to ${max / 2 ** 40}TiB`,
    when: ({ issues }) => issues.length === 0,
  });
}

const machines = z.int().min(0).max(LIMITS.workers);
const timeOfDay = z.string().regex(/^(?:(?:[01]?\d|2[0-3]):[0-5]\d|24:00)$/, 'must be a time such as "08:30"');
const url = shortText.regex(
  /^https?:\/\/(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::\d{1,5})?\/?$/,
  'must be a URL without a path, such as https://quorate.example.com',
);

const machineSchema = z
  .strictObject({
    cpu: z
      .number()
      .min(0.001)
      .max(LIMITS.workerUnits)
      .describe('The number of processors that each machine offers to jobs.'),
    memory: size(LIMITS.memoryLimitMinBytes, LIMITS.workerMemoryBytes).describe(
      'The memory that each machine offers to jobs.',
    ),
    gpu: z.int().min(0).max(LIMITS.workerUnits).optional(),
    disk: size(0, LIMITS.workerDiskBytes)
      .optional()
      .describe(
        'The disk space that each machine offers to jobs. Without it, no machine is started for a job that requests disk space.',
      ),
    custom: z
      .record(identifier, z.number().positive().max(LIMITS.workerCustomUnits))
      .refine((all) => Object.keys(all).length <= LIMITS.customResources, `at most ${LIMITS.customResources} kinds`)
      .optional()
      .describe('The amounts of custom resources that each machine offers to jobs.'),
    labels: z
      .record(
        identifier.refine((name) => !SET_BY_WORKER.test(name), 'is a label that the worker sets itself'),
        labelValue,
      )
      .refine((all) => Object.keys(all).length <= LIMITS.labels, `at most ${LIMITS.labels} labels`)
      .optional()
      .describe(
        'The labels of each machine. `os` and `arch` default to `linux` and `amd64`, or with the driver `local` to those of the member.',
      ),
    devices: z
      .array(z.string())
      .optional()
      .describe('The devices of each machine, in the format of the flag `--device`.'),
    isolation: z
      .array(z.enum(ISOLATIONS))
      .min(1)
      .max(ISOLATIONS.length)
      .optional()
      .describe(
        'The isolation modes that work on the machines; the first is the default for jobs. Default: only `process` is assumed to work.',
      ),
    privileged: z
      .boolean()
      .optional()
      .describe('Allows privileged services, which are root on the machine. The worker must run as root.'),
  })
  .refine(({ privileged, isolation }) => !privileged || isolation?.includes('image'), {
    path: ['privileged'],
    message: 'needs "image" in machine.isolation',
  })
  .superRefine(({ devices: given = [], custom = {} }, context) => {
    const { data = [], error } = devices.safeParse(given);
    const twice = data.find(({ kind }) => Object.hasOwn(custom, kind));
    const message = error?.issues[0]?.message ?? (twice && `${twice.kind} is also a custom resource`);
    if (message !== undefined) context.addIssue({ code: 'custom', path: ['devices'], message });
  });

const periodSchema = z.strictObject({
  days: z
    .array(z.enum(DAYS))
    .min(1)
    .max(DAYS.length)
    .optional()
    .describe('The days of the week on which the period begins. Default: all.'),
  from: timeOfDay.refine((time) => time !== '24:00', 'must be before 24:00'),
  to: timeOfDay.describe(
    'The time of day at which the period ends. If it is not after `from`, the period ends on the next day.',
  ),
  timeZone: shortText.refine(isTimeZone, 'must be an IANA name, such as "Europe/Stockholm"').default('UTC'),
  spare: machines,
});

export const poolFileSchema = z
  .strictObject({
    driver: driverSchema,
    machine: machineSchema,
    url: z
      .union([url, z.array(url).min(1).max(LIMITS.members)], 'must be a URL without a path, or a list of them')
      .optional()
      .describe(
        'The URLs at which workers reach the API. Default: the addresses of the members, if other machines can use them.',
      ),
    ca: z
      .string()
      .refine((pem) => pem.includes('-----BEGIN CERTIFICATE-----'), 'must be the text of certificates, as PEM')
      .refine((pem) => !pem.includes('PRIVATE KEY'), 'must not contain a private key')
      .optional()
      .describe('The CA certificates with which workers verify the members, in PEM format.'),
    projects: z
      .array(
        z
          .string()
          .regex(/^[A-Za-z0-9][A-Za-z0-9._/-]{0,126}(\/\*)?$/, 'must be a name, or end with "/*" for all below it'),
      )
      .min(1)
      .max(LIMITS.grantNames)
      .optional()
      .describe('The projects whose jobs the pool runs. Default: all.'),
    min: machines.default(0).describe('The number of machines that the pool keeps even without jobs.'),
    max: machines.describe('The maximum number of machines.'),
    maxStarting: machines
      .min(1)
      .optional()
      .describe('The maximum number of machines that may be starting at a time. Default: `max`, up to 50.'),
    spare: machines.default(0).describe('The number of idle machines to keep in addition to the busy ones.'),
    periods: z
      .array(periodSchema)
      .max(LIMITS.poolPeriods)
      .default([])
      .describe('Periods of the day with other values of `spare`. The last period that matches applies.'),
    spareFactor: z
      .number()
      .min(0)
      .max(SPARE_FACTOR_MAX)
      .default(1.3)
      .describe(
        'The headroom under load. While jobs fill more than two machines, the pool adds this factor times the square root of the number of machines that they fill.',
      ),
    idleTime: duration(0)
      .optional()
      .describe('How long a machine may be idle before it is removed. Default: 1m; with Slurm, 5m.'),
    startTimeout: duration(1000)
      .optional()
      .describe('How long a requested machine may take to join. Default: 10m; with Slurm, 1d.'),
    lifetime: duration(LIFETIME_MIN_MS)
      .optional()
      .describe('The duration after which a machine ends. Default: no limit.'),
    jobsPerMachine: z
      .int()
      .min(1)
      .optional()
      .describe('The number of attempts after which a machine is replaced. Default: no limit.'),
    cost: z
      .number()
      .min(0)
      .default(1)
      .describe('The cost of one machine for an hour, in any unit. Cheaper pools grow first.'),
  })
  .superRefine((file, context) => {
    const add = (path: PropertyKey[], message: string): void => context.addIssue({ code: 'custom', path, message });
    if (file.min > file.max) add(['min'], 'must not be above max');
    if (JSON.stringify(file).length > LIMITS.poolSettingsLength)
      add([], `the settings have more than ${LIMITS.poolSettingsLength} characters (poolSettingsLength)`);
  });
export type PoolFile = z.output<typeof poolFileSchema>;

const STARTING_MAX = 50;
/** The maximum nesting of settings, which is as deep as `checkInput` looks. */
const DEPTH_MAX = 16;

/** @throws Rejection `invalidRequest`, `unknownField` */
export function checkPoolFile(value: unknown): PoolFile {
  // The schema does not look into templates, and any text may become an argument of a program. So check the depth and
  // the text of every value here.
  expectEach(value, [], 'is nested too deeply', (_, depth) => depth <= DEPTH_MAX);
  const file = checkInput(poolFileSchema, value, (issues) => misspeltField(poolFileSchema, issues));
  const isText = (part: unknown): boolean => typeof part !== 'string' || textWithoutNul.safeParse(part).success;
  expectEach(file, [], 'must not contain NUL or an unpaired surrogate', isText);
  return file;
}

/** Checks a value and all keys and values in it. */
function expectEach(
  value: unknown,
  path: readonly PropertyKey[],
  message: string,
  isValid: (part: unknown, depth: number) => boolean,
): void {
  if (!isValid(value, path.length)) {
    const field = fieldPath(path).toWellFormed();
    throw new Rejection('invalidRequest', `${field}: ${message}`, { field });
  }
  if (typeof value !== 'object' || value === null) return;
  for (const [key, part] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    expectEach(key, path, message, isValid);
    expectEach(part, [...path, key], message, isValid);
  }
}

/** Converts settings to the form of the state. `withPlatform` completes the labels afterwards. */
export function toPoolSettings(file: PoolFile): PoolSettings {
  const { driver, url: urls, ca, projects, min, max, spare, lifetime, jobsPerMachine, cost } = file;
  return {
    driver: toDriverSettings(driver),
    machine: toMachineSettings(file.machine),
    ...(urls !== undefined && { urls: [urls].flat().map((one) => one.replace(/\/$/, '')) }),
    ...(ca !== undefined && { ca }),
    ...(projects && { projects }),
    min,
    max,
    maxStarting: file.maxStarting ?? defaultStarting(max),
    spare,
    periods: file.periods.map(toPeriod),
    spareFactor: file.spareFactor,
    // The defaults for Slurm are longer, because a machine that is given up loses its place in Slurm's queue.
    idleMs: parseDuration(file.idleTime ?? (driver.kind === 'slurm' ? '5m' : '1m')),
    startTimeoutMs: parseDuration(file.startTimeout ?? (driver.kind === 'slurm' ? '1d' : '10m')),
    ...(lifetime !== undefined && { lifetimeMs: parseDuration(lifetime) }),
    ...(jobsPerMachine !== undefined && { jobsPerMachine }),
    cost,
  };
}

/** The reverse of `toPoolSettings`. */
export function toPoolFile(settings: PoolSettings): PoolFile {
  const { driver, machine, urls, ca, projects, min, max, maxStarting, spare, lifetimeMs, jobsPerMachine, cost } =
    settings;
  const { cpuMilli, memoryBytes, gpu, diskBytes } = machine.total;
  const { labels, resources, devices: own, isolation, privileged } = machine.declared ?? {};
  return {
    driver: { kind: driver.kind, engine: driver.engine, ...driver.options } as PoolFile['driver'],
    machine: {
      cpu: cpuMilli / 1000,
      memory: memoryBytes,
      ...(gpu > 0 && { gpu }),
      ...(diskBytes > 0 && { disk: diskBytes }),
      ...(resources && { custom: resources }),
      ...(labels && { labels }),
      ...(own && { devices: [...own] }),
      ...(isolation && { isolation: [...isolation] }),
      ...(privileged && { privileged }),
    },
    ...(urls && { url: [...urls] }),
    ...(ca !== undefined && { ca }),
    ...(projects && { projects: [...projects] }),
    min,
    max,
    // Omit a default `maxStarting`, so that it follows `max` if a user raises `max` in a copy of this file.
    ...(maxStarting !== defaultStarting(max) && { maxStarting }),
    spare,
    periods: settings.periods.map(({ days, from, to, ...rest }) => ({
      days: DAYS.filter((_, day) => days.includes(day)),
      from: timeOf(from),
      to: timeOf(to),
      ...rest,
    })),
    spareFactor: settings.spareFactor,
    idleTime: formatDuration(settings.idleMs),
    startTimeout: formatDuration(settings.startTimeoutMs),
    ...(lifetimeMs !== undefined && { lifetime: formatDuration(lifetimeMs) }),
    ...(jobsPerMachine !== undefined && { jobsPerMachine }),
    cost,
  };
}

function toMachineSettings(given: PoolFile['machine']): PoolMachineSettings {
  const { cpu, memory, gpu = 0, disk = 0, custom, labels, devices: texts, isolation, privileged } = given;
  const own = devices.parse(texts ?? []);
  const offered = (isolation ?? ['process']).map((one) => [isolationLabel(one), OFFERED] as const);
  return {
    total: {
      cpuMilli: toMilli(cpu),
      memoryBytes: bytesOf(memory),
      gpu,
      diskBytes: bytesOf(disk),
      custom: { ...mapAmounts(custom ?? {}, toMilli), ...deviceAmounts(own) },
    },
    labels: {
      ...labels,
      ...deviceLabels(own),
      ...Object.fromEntries(offered),
      ...(privileged && { [isolationLabel('privileged')]: OFFERED }),
    },
    declared: {
      ...(labels && { labels }),
      ...(custom && { resources: custom }),
      ...(texts && { devices: texts }),
      ...(isolation && { isolation }),
      ...(privileged && { privileged }),
    },
  };
}

function defaultStarting(max: number): number {
  return Math.max(1, Math.min(max, STARTING_MAX));
}

function toPeriod({ days = [...DAYS], from, to, timeZone, spare }: PoolFile['periods'][number]): SparePeriod {
  const numbers = DAYS.flatMap((day, number) => (days.includes(day) ? [number] : []));
  return { days: numbers, from: minutesOf(from), to: minutesOf(to) % DAY_MINUTES, timeZone, spare };
}

function minutesOf(time: string): number {
  return Number(time.slice(0, -3)) * 60 + Number(time.slice(-2));
}

function timeOf(minutes: number): string {
  return [Math.floor(minutes / 60), minutes % 60].map((part) => String(part).padStart(2, '0')).join(':');
}

function bytesOf(given: string | number): number {
  return parseSize(typeof given === 'string' ? expandSizeUnit(given) : given);
}

function isTimeZone(timeZone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== '';
  } catch {
    // `Intl.DateTimeFormat` throws for a name that it does not know.
    return false;
  }
}
