import { EngineError } from '../../../node/pools/driver.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { EngineFault } from '../../node/server/pools/fake-engine.ts';
import { A } from '../../node/server/pools/pool-world.ts';
import type { Chance } from '../support/chance.ts';
import { type DisturbedWorld, EVICTED, MINUTE, OUT_OF_MEMORY } from './disturbed-world.ts';

export interface Scene {
  readonly world: DisturbedWorld;
  readonly chance: Chance;
  readonly setImage: (image: string) => void;
}

export interface Disturbance {
  /** The settings that the disturbance needs in the files of the pools. */
  readonly settings?: object;
  /** Causes the disturbance, and is called again some minutes after it has ended. */
  readonly act: (scene: Scene) => unknown;
}

export const DISTURBANCES: Readonly<Record<string, Disturbance>> = {
  'long jobs': {
    settings: { lifetime: '15m' },
    act: ({ world }) => world.add({ kind: 'outlasts', ms: 20 * MINUTE }, { project: 'careless' }),
  },
  'killing jobs': {
    act({ world, chance }) {
      const words = chance.pick([OUT_OF_MEMORY, EVICTED] as const);
      world.add({ kind: 'kills', words, ms: chance.whole(2000, 2 * MINUTE) }, { project: 'careless' });
    },
  },
  'sick machines': {
    act({ world, chance }) {
      const [worker] = chance.shuffled(world.workersOf('ci'));
      if (worker !== undefined) worker.state = 'sick';
    },
  },
  reclaims: {
    act({ world, chance }) {
      // Bad luck alone must not use up the attempts of a job.
      const lucky = world.workersOf('ci').filter((one) => world.jobsAt(one).every(({ past }) => past.length === 0));
      for (const worker of lucky.filter(() => chance.happens(0.5)))
        world.endMachine(worker, chance.pick(['TERM', 'KILL']), 'the spot instance was reclaimed');
    },
  },
  'stuck stops': {
    async act({ world: { faulty }, chance }) {
      const fault = chance.pick(['hang', 'fail', 'ignore'] as const);
      const some = chance.happens(0.5) ? new Set([...faulty.instances].map(({ id }) => id)) : null;
      faulty.stopFault = (id) => (some === null || some.has(id) ? fault : null);
      await aWhile(chance);
      faulty.stopFault = () => null;
    },
  },
  'stuck starts': { act: (scene) => failStarts(scene, scene.chance.pick(['hang', 'lost', 'dropped'])) },
  shortage: { act: (scene) => failStarts(scene, new EngineError('shortage', 'the quota is exceeded')) },
  'machines that never come': {
    async act({ world, chance }) {
      world.barren = { from: Date.now(), to: Infinity };
      await aWhile(chance);
      world.barren.to = Date.now();
    },
  },
  edits: {
    async act({ world, chance, setImage }) {
      const { image: before = '' } = world.pool().settings.machine.labels;
      if (chance.happens(0.4)) return setImage(`v${world.replica.index}`);
      setImage(chance.pick(['refused', 'missing', 'crashing', 'unwanted']));
      await (chance.happens(0.5) ? sleep(10_000) : aWhile(chance));
      setImage(before);
    },
  },
  'fresh machines': {
    settings: { jobsPerMachine: 1 },
    act({ world, chance }) {
      for (const { settings } of world.state.pools.values())
        for (let n = 0; n < settings.max; n += 1)
          world.add({ kind: 'distributes', ms: 5000, parts: chance.whole(1, 4) }, { project: 'team-a' });
    },
  },
  'changes of manager': {
    async act({ world, chance }) {
      const manager = world.pool().manager?.node ?? A;
      if (chance.happens(0.5)) return world.restart(manager);
      world.cut(manager);
      await sleep(chance.whole(1000, 3 * MINUTE));
      world.heal(manager);
    },
  },
};

function aWhile(chance: Chance): Promise<void> {
  return sleep(chance.whole(2, 25) * MINUTE);
}

async function failStarts({ world: { faulty }, chance }: Scene, fault: EngineFault): Promise<void> {
  faulty.fault = (verb) => (verb === 'start' ? fault : null);
  await aWhile(chance);
  faulty.fault = () => null;
}

/** The ordinary load. */
export function submitStage({ world, chance }: Scene): void {
  const spec = { project: chance.pick(['team-a', 'team-b']), resources: { cpu: chance.pick([1, 1, 2, 4]) } };
  const { max, jobsPerMachine = 2 } = world.pool().settings;
  for (let left = chance.whole(1, max * jobsPerMachine); left > 0; left -= 1) {
    const ms = chance.happens(0.15) ? 8 * MINUTE : chance.whole(5000, 90_000);
    world.add({ kind: 'passes', ms }, { ...spec, ...(chance.happens(0.5) && { timeout: '9m' }) });
  }
}
