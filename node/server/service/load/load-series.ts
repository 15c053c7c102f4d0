import { allows, allowsIn, type Rights } from '../../../../src/access/grants.ts';
import type { LoadHistoryView } from '../../../../src/api/views/load-view.ts';
import { addFigures, type Figure, FIGURES, type LoadMinute, MINUTE_MS, noFigures } from './load-files.ts';

const PERIODS = { hour: { steps: 60, stepMs: MINUTE_MS }, day: { steps: 144, stepMs: 10 * MINUTE_MS } };

export interface SeriesRequest {
  readonly period: keyof typeof PERIODS;
  readonly project?: string | undefined;
  readonly rights: Rights;
  readonly pools: ReadonlySet<string>;
  readonly now: number;
}

interface Step {
  samples: number;
  cpuMilliTotal: number;
  /** The sums of the figures, or null if a project of the caller may have been left out. */
  figures: number[] | null;
  readonly pools: Map<string, number>;
}

export function toLoadSeries(minutes: readonly LoadMinute[], request: SeriesRequest): LoadHistoryView {
  const { steps: length, stepMs } = PERIODS[request.period];
  const start = (Math.floor(request.now / stepMs) - length + 1) * stepMs;
  const steps = Array.from({ length }, (): Step => ({
    samples: 0,
    cpuMilliTotal: 0,
    figures: noFigures(),
    pools: new Map(),
  }));
  const figuresIn = figuresFor(request);
  const pools = new Set<string>();
  for (const minute of minutes) {
    const step = steps[Math.floor((minute.at - start) / stepMs)];
    if (step === undefined) continue;
    step.samples += minute.samples;
    step.cpuMilliTotal += minute.cpuMilliTotal;
    const figures = figuresIn(minute);
    if (figures === null) step.figures = null;
    else if (step.figures !== null) addFigures(step.figures, figures);
    for (const [name, size] of minute.pools) {
      if (!request.pools.has(name)) continue;
      pools.add(name);
      step.pools.set(name, (step.pools.get(name) ?? 0) + size);
    }
  }
  const figure = (name: Figure) => (step: Step) => step.figures?.[FIGURES.indexOf(name)];
  const sums = (read: (step: Step) => number | undefined): (number | null)[] =>
    steps.map((step) => (step.samples === 0 ? null : (read(step) ?? null)));
  const means = (read: (step: Step) => number | undefined, unit = 1): (number | null)[] =>
    sums(read).map((sum, at) => sum && Math.round((100 * sum) / unit / (steps[at]?.samples ?? 1)) / 100);
  return {
    start: new Date(start).toISOString(),
    stepMs,
    running: means(figure('running')),
    queued: means(figure('queued')),
    cpu: means(figure('cpuMilli'), 1000),
    cpuTotal: allows(request.rights.scopes, 'runners:read') ? means((step) => step.cpuMilliTotal, 1000) : null,
    finished: sums(figure('finished')),
    failed: sums(figure('failed')),
    pools: [...pools].sort().map((name) => ({ name, machines: means((step) => step.pools.get(name) ?? 0) })),
  };
}

function figuresFor({ rights, project }: SeriesRequest): (minute: LoadMinute) => readonly number[] | null {
  if (project === undefined && allows(rights.scopes, 'jobs:read')) return ({ all }) => all;
  const readable = (rights.grants ?? []).filter(({ scopes }) => scopes.includes('jobs:read'));
  // A minute with `isCut` is usable only if it lists every project in `named`. A pattern equals no project's name, so
  // with a pattern in a grant, all these minutes count as unknown.
  const named = new Set(project === undefined ? readable.flatMap(({ projects }) => projects) : [project]);
  const wanted = new Map<string, boolean>();
  const isWanted = (name: string): boolean => {
    if (project !== undefined && name !== project) return false;
    let isAllowed = wanted.get(name);
    if (isAllowed === undefined) wanted.set(name, (isAllowed = allowsIn(rights, 'jobs:read', name)));
    return isAllowed;
  };
  return ({ projects, isCut }) => {
    const own = projects.filter(([name]) => isWanted(name));
    if (isCut && own.filter(([name]) => named.has(name)).length < named.size) return null;
    const sum = noFigures();
    for (const [, figures] of own) addFigures(sum, figures);
    return sum;
  };
}
