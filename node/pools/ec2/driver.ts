import type { Ec2Options } from '../../../src/pools/drivers/ec2.ts';
import { type Driver, type DriverContext, EngineError } from '../driver.ts';
import { credentialsOf } from './credentials.ts';
import { Ec2Api } from './ec2-api.ts';
import type { Ec2Engine } from './engine.ts';
import { Instances } from './instances.ts';
import { describePlacement, Launcher } from './launcher.ts';

/** All users of an account share its rate of requests. */
const LIST_INTERVAL_MS = 5_000;

/** Starts single instances, which terminate when their worker ends. */
export function openDriver(
  context: DriverContext<Ec2Options, Ec2Engine>,
  now: () => number = () => performance.now(),
): Driver {
  const { options, engine } = context;
  const api = new Ec2Api(credentialsOf(context), { region: options.region, endpoint: engine.endpoint });
  const instances = new Instances(api, context);
  const launcher = new Launcher({ instances, now }, options);
  /** EC2 keeps terminated instances in its list. Those that were stopped here are left out, so their records can go. */
  let stopped = new Set<string>();

  return {
    listIntervalMs: LIST_INTERVAL_MS,

    async check(request, signal) {
      await instances.describe(request.name, signal);
      const { placements } = launcher;
      const [first] = placements;
      // Each type and each subnet once: all pairs would exceed the rate of requests.
      const tried = placements.filter(({ type, subnet }) => type === first?.type || subnet === first?.subnet);
      for (const placement of tried) {
        await instances.dryRun(request, placement, signal).catch((cause: unknown) => {
          if (!(cause instanceof EngineError)) throw cause;
          throw new EngineError(cause.kind, `${describePlacement(placement)}: ${cause.message}`, { cause });
        });
      }
      const names = tried.map(describePlacement).join(', ');
      return `EC2 in ${options.region} permits listing instances and starting ${names}; a dry run checks no capacity.`;
    },

    async start(request, signal) {
      const id = await launcher.start(request, signal);
      return id === undefined ? {} : { id };
    },

    async list(signal) {
      const all = await instances.describe(null, signal);
      stopped = stopped.intersection(new Set(all.map(({ id }) => id)));
      return all.flatMap(({ isTerminated, ...machine }) => (isTerminated && stopped.has(machine.id) ? [] : [machine]));
    },

    async stop({ id }, signal) {
      await instances.terminate(id, signal);
      stopped.add(id);
    },
  };
}
