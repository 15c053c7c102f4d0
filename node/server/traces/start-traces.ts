import { hostname } from 'node:os';
import { Rejection } from '../../../src/base/errors.ts';
import { every } from '../../platform/every.ts';
import { VERSION } from '../../platform/version.ts';
import type { Member } from '../member/member.ts';
import type { Replica } from '../replica/replica.ts';
import { openCollectorLink } from './collector-link.ts';
import type { LayerWithTraces } from './layer-traces.ts';
import { SpanQueue } from './span-queue.ts';
import { readTraceSettings, type TraceSettings } from './trace-settings.ts';
import { Tracer } from './tracer.ts';

const REVIEW_MS = 5000;

interface TraceOptions {
  readonly clusterId: string;
  readonly variables: ReadonlyMap<string, string>;
}

/**
 * Starts the export of traces, or returns null if the variables are wrong. That is only a warning and does not keep the
 * node from starting, because the variables are often set for all programs of a machine.
 */
export async function startTraces(
  member: Member,
  layers: readonly LayerWithTraces[],
  { clusterId, variables }: TraceOptions,
  shutdown: AsyncDisposableStack,
): Promise<Tracer | null> {
  const { replica, warnings } = member;
  let settings: TraceSettings;
  try {
    settings = readTraceSettings(variables);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    warnings.set('tracesNotExported', `${error.message}; correct it and restart this node`);
    return null;
  }
  const link = await openCollectorLink(settings.collector, {
    'service.name': 'quorate',
    'service.version': VERSION,
    'service.instance.id': replica.consensus.id,
    'host.name': hostname(),
    'quorate.cluster.id': clusterId,
    ...settings.resource,
  });
  const queue = shutdown.adopt(new SpanQueue(member, link, settings.batching), (own) => own.stop());
  const loaded = await Promise.all(layers.flatMap((layer) => layer.traces?.() ?? []));
  const tracer = new Tracer(
    { replica, layers: loaded, isOwn: ownEntries(replica), add: (span) => queue.add(span) },
    settings.sampler,
  );
  const review = every(REVIEW_MS, () => {
    tracer.review(Date.now());
    if (!replica.isLeader) queue.endWarningIfEmpty();
  });
  shutdown.defer(() => review.stop());
  return tracer;
}

/**
 * Returns a function that says whether this member appended an entry as the leader. It remembers the term that the
 * member last led, because the member may apply its last entries after it has stepped down.
 */
export function ownEntries(replica: {
  readonly consensus: Pick<Replica['consensus'], 'role' | 'term' | 'termAt'>;
}): (index: number) => boolean {
  let ledTerm = -1;
  return (index) => {
    const { consensus } = replica;
    if (consensus.role === 'leader') ledTerm = consensus.term;
    return consensus.termAt(index) === ledTerm;
  };
}
