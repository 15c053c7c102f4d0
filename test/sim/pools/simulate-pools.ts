import { START } from '../../src/builders.ts';
import type { RunOptions, RunReport } from '../simulation.ts';
import { Chance } from '../support/chance.ts';
import { EventLoop } from '../support/event-loop.ts';
import { Tally } from '../support/tally.ts';
import { Trace } from '../support/trace.ts';
import { asViolation } from '../support/violation.ts';
import { useVirtualClocks, useVirtualTimers } from '../support/virtual-timers.ts';
import { type Disturbance, DISTURBANCES, type Scene, submitStage } from './disturbances.ts';
import { DisturbedWorld, MINUTE } from './disturbed-world.ts';
import { PoolRules } from './pool-rules.ts';

/** For this long, jobs arrive and disturbances begin. */
const DISTURBED_MS = 40 * MINUTE;
/** By then all jobs must have ended and all machines must be gone. */
const LONGEST_MS = 8 * 60 * MINUTE;
const CHECK_MS = 1000;

/** One run of disturbed pools. The first seeds have one disturbance each, and later ones a random choice. */
export async function simulatePools({ seed, print }: RunOptions): Promise<RunReport> {
  const chance = new Chance(seed).fork();
  const all = Object.entries(DISTURBANCES);
  const chosen = seed <= all.length ? all.slice(seed - 1, seed) : chance.shuffled(all).slice(0, chance.whole(1, 4));
  const loop = new EventLoop(() => {});
  const trace = new Trace(() => loop.now / 1000, print ?? null);
  const faults = new Tally();
  const tally = new Tally();
  using _timers = useVirtualTimers(loop);
  using _clocks = useVirtualClocks(loop, START);
  const world = new DisturbedWorld((ms) => loop.sleep(ms), chance.fork());
  const setImage = createPools(world, Object.assign({}, ...chosen.map(([, { settings }]) => settings)));
  const active = new Set<string>();

  async function repeat(name: string, act: Disturbance['act'], meanPauseMs: number, counts: Tally): Promise<void> {
    const scene = { world, chance: chance.fork(), setImage };
    active.add(name);
    while (loop.now < DISTURBED_MS) {
      await loop.sleep(scene.chance.whole(0, 2 * meanPauseMs));
      trace.note(name);
      counts.add(name);
      await act(scene);
    }
    active.delete(name);
  }

  async function watch(): Promise<void> {
    const rules = new PoolRules(world);
    const shown = new Map<string, string>();
    while (loop.now < LONGEST_MS && (active.size > 0 || rules.remains().length > 0)) {
      await world.run(CHECK_MS);
      trace.mix(world.replica.index);
      if (trace.isRead) for (const line of changesOf(world, shown)) trace.write(line);
      rules.check();
    }
    rules.checkEnd();
    loop.stop();
  }

  const disturbing = chosen.map(([name, { act }]) => repeat(name, act, 7 * MINUTE, faults));
  const load = repeat('stages of pipelines', submitStage, 2 * MINUTE, tally);
  Promise.all([...disturbing, load, watch()]).catch((error: unknown) => loop.fail(error));
  const violation = await loop.run().then(() => null, asViolation);
  const { replica, jobs } = world;
  const counts = { events: loop.count, entries: replica.index, operations: jobs.size, acknowledged: jobs.size };
  return { seed, violation, hash: trace.hash, virtualMs: loop.now, faults, tally, ...counts };
}

function createPools(world: DisturbedWorld, settings: object): Scene['setImage'] {
  const { chance } = world;
  const file = {
    max: chance.pick([2, 3, 4, 6, 12]),
    idleTime: '1m',
    startTimeout: chance.pick(['10m', '1h']),
    spareFactor: chance.pick([0, 1.3]),
    ...settings,
  };
  const withImage = (image: string) => ({ ...file, machine: { cpu: 4, memory: '8GiB', labels: { image } } });
  world.setPool(withImage('v1'));
  if (chance.happens(0.5)) world.setPool({ ...withImage('v1'), max: 2, cost: 2 }, 'reserve');
  return (image) => world.setPool(withImage(image));
}

function changesOf(world: DisturbedWorld, shown: Map<string, string>): string[] {
  const { state, jobs, replica } = world;
  const lines: string[] = [];
  function show(subject: string, ...facts: unknown[]): void {
    const text = facts.filter(Boolean).join(', ');
    if (shown.get(subject) !== text) lines.push(`${subject}: ${text}`);
    shown.set(subject, text);
  }
  for (const { name, settings } of state.pools.values())
    show(`pool ${name}`, `max ${settings.max}`, settings.machine.labels['image'], world.shownProblem(name));
  for (const machine of state.machines.values()) show(`machine ${machine.name}`, machine.state, machine.message);
  for (const { n, behaviour } of jobs.values()) {
    const job = replica.job(n);
    const machine = 'current' in job && state.runners.get(job.current.runner)?.worker?.machine;
    show(`job ${n} (${behaviour.kind})`, job.state, machine, 'reason' in job && job.reason);
  }
  return lines;
}
