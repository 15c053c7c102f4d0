import { z } from 'zod';
import { declaredBy } from '../../matching/pool-fit.ts';
import type { PlatformCapacity } from '../../state/admission/capacity-for.ts';
import type { Wire } from '../fields/wire.ts';
import { toResourcesView } from './resources-view.ts';
import { runnerView } from './runner-view.ts';

export const platformView = z.object({
  os: z.string(),
  arch: z.string(),
  runners: z.int().describe('The ready runners that could run it.'),
  jobs: z.int().describe('How many such jobs they and the machines in `pools` hold together when they are idle.'),
  pools: z
    .exactOptional(
      z.array(
        z.object({
          name: z.string(),
          machines: z.int().describe('How many it can add to the ready runners, including those that are starting.'),
          labels: runnerView.shape.labels,
          total: runnerView.shape.total,
        }),
      ),
    )
    .describe('Pools that can add machines for it. Those that are paused or back off count only if nothing else does.'),
});
/** How many jobs of one kind the machines of one platform hold. */
export type PlatformView = Wire<typeof platformView>;

export function toPlatformView({ pools, ...platform }: PlatformCapacity): PlatformView {
  if (pools === undefined) return platform;
  const views = pools.map(({ pool, machines }) => {
    const { labels, total } = declaredBy(pool);
    return { name: pool.name, machines, labels, total: toResourcesView(total) };
  });
  return { ...platform, pools: views };
}
