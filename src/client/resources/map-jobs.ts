import type { JobSpec } from '../../api/fields/job-spec.ts';
import type { BodyOf } from '../http/calls.ts';
import { randomKey } from '../http/portable.ts';
import { openLeasedMapGroup, openMapGroup } from './map-group.ts';
import { type MapDependencies, MapRun } from './map-run.ts';
import { type MappedJob, Mapping, type MappingOptions } from './mapping.ts';

export interface MapOptions extends Omit<BodyOf<'POST /v1/groups'>, 'lease'>, Partial<MappingOptions> {
  /**
   * The jobs are cancelled when the program has been dead or blocked for this long, such as `30s`. With null, they
   * never are. By default, they are cancelled five minutes after the program has died, and a program that was only
   * blocked or suspended gets its results. With an `idempotencyKey`, the default is null.
   */
  readonly lease?: string | null | undefined;
  /**
   * Identifies the whole run. A program that starts again within a day with the same key, items and specs continues
   * where it was. Only the items whose jobs were cancelled with the loop run again.
   */
  readonly idempotencyKey?: string;
  /** Cancels all jobs that are not final when it aborts. */
  readonly signal?: AbortSignal;
}

const DEFAULT_AHEAD = 1000;

type Items<Item> = Iterable<Item> | AsyncIterable<Item>;
type ToSpec<Item> = (item: Item, index: number) => JobSpec | Promise<JobSpec>;

/** The options that a map knows. Others must not be sent as fields of its group. */
export const MAP_OPTIONS: Readonly<Record<keyof MapOptions, true>> = {
  name: true,
  project: true,
  labels: true,
  maxRunning: true,
  failFast: true,
  lease: true,
  ahead: true,
  order: true,
  idempotencyKey: true,
  signal: true,
};

/** Implements `GroupsClient.map`. */
export async function* mapJobs<Item>(
  dependencies: MapDependencies,
  items: Items<Item>,
  toSpec: ToSpec<Item>,
  { idempotencyKey, lease, signal, ahead = DEFAULT_AHEAD, order = 'finished', ...request }: MapOptions,
): AsyncGenerator<MappedJob<Item>, void> {
  const { groups } = dependencies;
  const open = idempotencyKey === undefined && lease === undefined ? openLeasedMapGroup : openMapGroup;
  const body = typeof lease === 'string' ? { ...request, lease } : request;
  let opened = await open(dependencies, body, idempotencyKey ?? randomKey(), { ...(signal && { signal }) });
  const stop = new AbortController();
  const call = { signal: signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]) };
  const mapping = new Mapping<Item>({ ahead: Math.max(1, ahead), order });
  /** Runs the jobs, and continues in a new group whenever the default lease has expired. */
  async function runJobs(): Promise<void> {
    for (;;) {
      await new MapRun(dependencies, mapping, { ...opened, ...call }).run();
      if (mapping.isSubmitted) return;
      opened = await openLeasedMapGroup(dependencies, body, randomKey(), call);
    }
  }
  let done = false;
  try {
    for (const work of [readItems(mapping, items, toSpec), runJobs()]) work.catch((error) => mapping.fail(error));
    let hasCancelledJobs = false;
    for await (const result of mapping.results()) {
      hasCancelledJobs ||= result.job.state === 'cancelled';
      yield result;
    }
    done = true;
    // If this program was suspended, a chosen lease may have expired and cancelled the jobs before any renewal noticed.
    // Renew once more, so that the caller gets the error `leaseExpired`.
    if (hasCancelledJobs && typeof lease === 'string')
      await groups.renew(opened.group.id, { ...(signal && { signal }) });
  } finally {
    mapping.stop();
    stop.abort();
    // A caller that leaves early needs no further results. A failure to cancel is ignored, so that it does not replace
    // the error that ended the loop.
    if (!done) await groups.cancel(opened.group.id).catch(() => undefined);
  }
}

async function readItems<Item>(mapping: Mapping<Item>, items: Items<Item>, toSpec: ToSpec<Item>): Promise<void> {
  let index = 0;
  for await (const item of items) {
    if (mapping.isClosed) return;
    const line = JSON.stringify({ ...(await toSpec(item, index)) });
    await mapping.add({ item, index, line });
    index += 1;
  }
  mapping.endItems();
}
