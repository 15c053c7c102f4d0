import { formatShortDuration, formatQuantity } from '../../../../../src/api/wording/format.ts';
import type { BatchReport } from '../../../../../src/testing/report.ts';
import { withPool } from '../../results/describe-case.ts';
import { type Content, element, type Markup } from '../../results/markup.ts';
import type { RunReport } from '../../results/run-report.ts';

/** Batches that are alike and together shorter than this share of the run are drawn as one bar. */
const THINNEST_BAR = 1 / 200;
const TICKS = [0, 0.25, 0.5, 0.75, 1];
const KINDS = {
  passed: 'passed',
  failed: 'with failures',
  timedOut: 'timed out',
  lost: 'worker lost',
  stopped: 'stopped',
};
const NAME_ORDER = new Intl.Collator('en', { numeric: true });

/** Returns the timeline: one row for each worker, grouped by machine, with a bar for each batch. */
export function timeline({ batches, totalMs, lowerBoundMs }: RunReport): Content {
  const spanMs = batches.reduce((latest, { endMs }) => Math.max(latest, endMs), Math.max(totalMs, 1));
  const machines = groupsOf(batches, ({ machine }) => machine).map(([machine, own]) => {
    const lanes = groupsOf(own, ({ worker, pool }) => withPool(worker, pool)).map(([worker, ran]) =>
      lane(worker, ran, spanMs),
    );
    return element('div', { class: 'machine' }, element('h3', {}, machine), element('div', {}, lanes));
  });
  const ticks = TICKS.map((share) => element('span', {}, formatShortDuration(share * spanMs)));
  const legend = Array.from(new Set(batches.map(kindOf)), (kind) =>
    element('span', {}, element('i', { class: kind }), KINDS[kind]),
  );
  const workers = formatQuantity(new Set(batches.map(({ worker }) => worker)).size, 'worker');
  return [
    element('p', {}, [
      `${workers} on ${formatQuantity(machines.length, 'machine')} ran ${formatQuantity(batches.length, 'batch', 'batches')}. `,
      `The run took ${formatShortDuration(totalMs)}; the lower bound for any schedule is ${formatShortDuration(lowerBoundMs)}.`,
    ]),
    machines,
    element('div', { class: 'axis', 'aria-hidden': 'true' }, ticks),
    element('p', { class: 'legend' }, legend),
  ];
}

function groupsOf(
  batches: readonly BatchReport[],
  nameOf: (batch: BatchReport) => string,
): readonly [string, BatchReport[]][] {
  return [...Map.groupBy(batches, nameOf)].sort(([a], [b]) => NAME_ORDER.compare(a, b));
}

function lane(worker: string, batches: readonly BatchReport[], spanMs: number): Markup {
  const percent = (ms: number): string => `${((100 * ms) / spanMs).toFixed(2)}%`;
  const bars = joinThin(batches, spanMs * THINNEST_BAR).map((batch) => {
    const { startMs, endMs, tests, failed, end } = batch;
    const outcome = end === 'exited' ? `${failed} failed` : KINDS[end];
    return element('i', {
      class: kindOf(batch),
      style: `left:${percent(startMs)};width:${percent(endMs - startMs)}`,
      title: `Worker ${worker}: ${formatQuantity(tests, 'test')} in ${formatShortDuration(endMs - startMs)}, ${outcome}`,
    });
  });
  const kinds = Array.from(Map.groupBy(batches, kindOf), ([kind, { length }]) => `${length} ${KINDS[kind]}`);
  return element(
    'div',
    { class: 'lane', role: 'img', 'aria-label': `Batches of worker ${worker}: ${kinds.join(', ')}` },
    bars,
  );
}

function joinThin(batches: readonly BatchReport[], thinnestMs: number): readonly BatchReport[] {
  const joined: BatchReport[] = [];
  for (const batch of batches.toSorted((a, b) => a.startMs - b.startMs)) {
    const last = joined.at(-1);
    const { endMs, tests, failed } = batch;
    if (last === undefined || kindOf(last) !== kindOf(batch) || endMs - last.startMs > thinnestMs) joined.push(batch);
    else joined.splice(-1, 1, { ...last, endMs, tests: last.tests + tests, failed: last.failed + failed });
  }
  return joined;
}

function kindOf({ end, failed }: BatchReport): keyof typeof KINDS {
  if (end !== 'exited') return end;
  return failed > 0 ? 'failed' : 'passed';
}
