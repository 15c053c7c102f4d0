import { z } from 'zod';
import type { Identity } from '../../access/auth.ts';
import { isObject } from '../../base/checks.ts';
import { Rejection } from '../../base/errors.ts';
import { identifier, labelValue, shortText } from '../../base/fields.ts';
import { type GroupId, isGroupId, isJobId, type JobId, type NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { parseDuration, parseSize } from '../../base/units.ts';
import { demandFromSpec } from '../../jobs/demand.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { QueueLimits } from '../../jobs/queue-settings.ts';
import { resourcesSchema } from '../../jobs/spec.ts';
import { withDefaultProject } from '../../projects/project-names.ts';

/** Fields that the requests and responses of several resources share. */

/** A time in the format of RFC 3339, in UTC. */
export const time = z.iso.datetime();
export const count = z.int().nonnegative();

function isDuration(text: string): boolean {
  try {
    parseDuration(text);
    return true;
  } catch {
    // The parser throws for any text that is not a duration, and the schema has its own message for that.
    return false;
  }
}

/** A duration such as `30s`, parsed to milliseconds. */
export const durationMs = z
  .string()
  .refine(isDuration, { message: 'must be a duration such as "90s", "10m" or "1h"', abort: true })
  .transform(parseDuration)
  .describe('A duration such as "90s", "10m" or "1h".');

/** A duration above zero, so that a token has not already expired when it is created. */
export const lifetimeMs = durationMs.pipe(z.number().min(1, 'must be longer than 0'));

const DEFAULT_WAIT_MS = 30_000;
const DEFAULT_LIST_LIMIT = 100;

/** How long a long poll waits. */
export const waitMs = durationMs
  .optional()
  .transform((ms) => Math.min(ms ?? DEFAULT_WAIT_MS, LIMITS.waitMaxMs))
  .describe(`How long to wait. Default: 30s; at most 10m.`);
export const waitQuery = z.strictObject({ timeout: waitMs });

export const consistency = z
  .enum(['linearizable', 'stale'])
  .default('linearizable')
  .describe(
    'The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date.',
  );
export type Consistency = z.output<typeof consistency>;
export const readQuery = z.strictObject({ consistency });

/** Returns the schema of a number in a query. It is text on the wire, but programs may pass it as a number. */
export function numberIn<Schema extends z.ZodType<unknown, number>>(schema: Schema) {
  return z.coerce.number<string | number>().pipe(schema);
}

/** The query of a conditional change (compare-and-set) of an object's settings. */
export const changeQuery = z.strictObject({
  ifIndex: numberIn(count)
    .optional()
    .describe(
      'Refuse the change with `conflict` unless the object still has this `index`. With 0, the object must have no settings yet.',
    ),
});

export const pageQuery = {
  limit: numberIn(z.int().min(1).max(LIMITS.listMax))
    .default(DEFAULT_LIST_LIMIT)
    .describe(`The size of the page, at most ${LIMITS.listMax}.`),
  cursor: z
    .string()
    .refine((text): boolean => isJobId(text), 'must be the `nextCursor` of the previous page')
    .optional()
    .describe('The `nextCursor` of the previous page.'),
};

export const searchField = shortText
  .optional()
  .describe('Only items that have this name or short id, or whose id begins with this text.');

/** One page of a list. `nextCursor` is null on the last page. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly nextCursor: string | null;
}

export function pageSchema<Item extends z.ZodType>(item: Item) {
  return z.object({ items: z.array(item), nextCursor: z.string().nullable() });
}

/** The query of a list that is sorted by name, whose cursor is a name. */
export const namesQuery = z.strictObject({ ...pageQuery, cursor: identifier.optional(), consistency });

/**
 * Returns the page of items whose names follow the cursor.
 * @param names all names, sorted
 */
export function paginateNames<Item>(
  names: readonly string[],
  { limit, cursor }: { readonly limit: number; readonly cursor?: string | undefined },
  toItem: (name: string) => Item,
): Page<Item> {
  const rest = cursor === undefined ? names : names.filter((name) => name > cursor);
  const page = rest.slice(0, limit);
  return { items: page.map(toItem), nextCursor: rest.length > limit ? (page.at(-1) ?? null) : null };
}

/** Returns the schema of a query parameter that may be repeated. */
export function several<Item extends z.ZodType<unknown, string>>(item: Item) {
  return z
    .union([z.string(), z.array(z.string()).max(LIMITS.labels)])
    .transform((given) => (typeof given === 'string' ? [given] : given))
    .pipe(z.array(item));
}

const labelWanted = z
  .string()
  .regex(/^[^=]+=/, 'must be NAME=VALUE')
  .transform((label) => [label.slice(0, label.indexOf('=')), label.slice(label.indexOf('=') + 1)])
  .pipe(z.tuple([identifier, labelValue]));

/** A filter on labels, given as repeated `NAME=VALUE` parameters. */
export const labelsWanted = several(labelWanted)
  .refine(
    (labels) => labels.every(([name, value]) => labels.every((other) => other[0] !== name || other[1] === value)),
    'must not require two values of one label: nothing can match both',
  )
  .transform((labels): Readonly<Record<string, string>> => Object.fromEntries(labels))
  .optional()
  .describe('A label to filter by, as NAME=VALUE. May be repeated, and all must match.');

export const anyId = shortText.min(1);
export const nameParams = z.strictObject({ name: identifier });
export const nodeId = anyId.transform((id) => id as NodeId);
export const nodeParams = z.strictObject({ id: nodeId });
export const jobParams = z.strictObject({ id: anyId.transform(jobId) });
export const groupParams = z.strictObject({ id: anyId.transform(groupId) });

/**
 * Returns the text as the id of a group.
 * @throws Rejection `unknownGroup` if it does not have the form of an id
 */
export function groupId(text: string): GroupId {
  if (!isGroupId(text)) throw new Rejection('unknownGroup', 'there is no such group: an id is a UUID in lower case');
  return text;
}

/**
 * Returns the text as the id of a job.
 * @throws Rejection `notFound` if it does not have the form of an id
 */
export function jobId(text: string): JobId {
  if (!isJobId(text)) throw new Rejection('notFound', 'there is no such job: an id is a UUID in lower case');
  return text;
}

export const idempotencyKey = z
  .string()
  .min(1)
  .max(LIMITS.idempotencyKeyLength)
  .regex(/^[\x21-\x7e]+$/, 'must be visible ASCII')
  .optional();

/** The header `Idempotency-Key`, which lets a client retry a request safely. */
export const keyHeaders = z.object({ 'idempotency-key': idempotencyKey });

/** The field `project` of a query or body that is about one project. It has a default, unlike a filter by project. */
export const projectField = identifier
  .default(DEFAULT_NAME)
  .describe(
    'The project. Default: the project of the calling job, or the only project of the token, or else `default`.',
  );

/** Fills in the `projectField` of a query or body that is not validated yet, if its schema has one. */
export function fillProjectField(schema: z.ZodType, value: unknown, identity: Identity): unknown {
  const hasField = schema instanceof z.ZodObject && schema.shape['project'] === projectField;
  return hasField && isObject(value) ? withDefaultProject(identity, value) : value;
}

/** The field `project` of a query about an object whose name other projects may use too. */
export const projectOfName = identifier
  .optional()
  .describe(
    'The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope.',
  );

/** Limits of a queue or project in a request. Omitted fields are unchanged; null: no limit. */
export const limitsBody = z
  .strictObject({
    running: z.int().min(0).nullable(),
    cpu: resourcesSchema.shape.cpu.unwrap().nullable(),
    memory: resourcesSchema.shape.memory.unwrap().nullable(),
  })
  .partial();

/** Converts the limits in a request to the units in which the state stores them. */
export function toLimits({ running, cpu, memory }: z.output<typeof limitsBody>): Partial<QueueLimits> {
  return {
    ...(running === undefined ? {} : { running }),
    ...(cpu === undefined ? {} : { cpuMilli: cpu === null ? null : demandFromSpec({ cpu }).cpuMilli }),
    ...(memory === undefined ? {} : { memoryBytes: memory === null ? null : parseSize(memory) }),
  };
}
