import { sleep } from '../../../src/async/sleep.ts';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import { type Driver, type DriverContext, EngineError } from '../driver.ts';
import type { Ec2Engine } from '../engines.ts';
import { chooseCredentials } from './credentials.ts';
import { type Clock, Ec2Api } from './ec2-api.ts';
import { Instances } from './instances.ts';
import { Inventory } from './inventory.ts';
import { describePlacement, InstanceLauncher } from './launcher.ts';

/** The shortest time between two lists. All users of an AWS account share its limit on the rate of requests. */
const LIST_INTERVAL_MS = 5_000;

/** Opens a driver that starts single EC2 instances, which terminate when their worker ends. */
export function openDriver(
  context: DriverContext<Ec2Options, Ec2Engine>,
  clock: Clock = { now: () => performance.now(), sleep },
): Driver {
  const { options, engine } = context;
  const api = new Ec2Api(
    { ...clock, findCredentials: chooseCredentials(context) },
    { region: options.region, endpoint: engine.endpoint },
  );
  const instances = new Instances(api, context);
  const inventory = new Inventory({ ...clock, instances });
  const launcher = new InstanceLauncher({ ...clock, instances, inventory }, options);

  return {
    listIntervalMs: LIST_INTERVAL_MS,

    async check(request, signal) {
      await instances.describe({ name: request.name }, signal);
      const { placements } = launcher;
      const [first] = placements;
      // The dry runs cover each type and each subnet, but not all pairs, which would exceed the rate limit.
      const tried = placements.filter(({ type, subnet }) => type === first?.type || subnet === first?.subnet);
      for (const placement of tried) {
        await launcher.awaitTurn(signal);
        await instances.dryRun(request, placement, signal).catch((cause: unknown) => {
          if (!(cause instanceof EngineError)) throw cause;
          throw new EngineError(cause.kind, `${describePlacement(placement)}: ${cause.message}`, { cause });
        });
      }
      const names = tried.map(describePlacement).join(', ');
      return `EC2 in ${options.region} permits listing instances and starting ${names}; a dry run checks no capacity.`;
    },

    start: async (request, signal) => ({ id: await launcher.start(request, signal) }),

    list: (signal) => inventory.list(signal),

    async stop({ id }, signal) {
      await instances.terminate(id, signal);
      inventory.noteStop(id);
    },
  };
}
