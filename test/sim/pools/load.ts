import { Chance } from '../support/chance.ts';

export const HOUR = 3600;
export const DAY = 24 * HOUR;
export const MACHINE_CPUS = 8;
export const SIZES = [1, 2, 4, 8];

/** Times are in seconds. */
export interface SimJob {
  readonly cpus: number;
  readonly duration: number;
}

/** Each stage is queued when the one before it has ended. */
export interface Pipeline {
  readonly at: number;
  readonly stages: readonly (readonly SimJob[])[];
}

export interface Load {
  readonly days: number;
  readonly pipelines: readonly Pipeline[];
  /** The time to boot of each machine, in the order of the requests and repeated. */
  readonly boots: readonly number[];
}

/** Synthetic load of a CI system, beginning on a Monday. */
export function loadOf(seed: number, days: number): Load {
  const random = new Chance(seed).float;
  const logNormal = (median: number, sigma: number): number =>
    median * Math.exp(sigma * Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random()));
  function stageOf(jobs: number): SimJob[] {
    const draw = random();
    const cpus = draw < 0.35 ? 1 : draw < 0.7 ? 2 : draw < 0.9 ? 4 : 8;
    const usual = logNormal(150, 0.9);
    return Array.from({ length: jobs }, () => ({ cpus, duration: Math.min(2 * HOUR, logNormal(usual, 0.5)) }));
  }
  const pipelines: Pipeline[] = [];
  for (let at = 0; at < days * DAY; at += 60) {
    if (random() >= burstsPerHour(at) / 60) continue;
    const burst = random() < 0.1 ? 2 + Math.floor(random() * 5) : 1;
    for (let i = 0; i < burst; i += 1) {
      const tests = Math.min(40, Math.ceil(logNormal(6, 0.8)));
      pipelines.push({ at, stages: [stageOf(1 + Math.floor(random() * 3)), stageOf(tests), stageOf(1)] });
    }
  }
  return { days, pipelines, boots: Array.from({ length: 997 }, () => logNormal(60, 0.35)) };
}

function burstsPerHour(at: number): number {
  const hour = (at % DAY) / HOUR;
  if (Math.floor(at / DAY) % 7 >= 5 || hour < 7 || hour >= 21) return 0.7;
  return hour >= 9 && hour < 18 ? 14 : 4;
}
