import { formatCount } from '../../../src/api/wording/format.ts';
import { type LostContent } from '../../../src/content/cas/lost-content.ts';
import { defineStateLayer, recordsWithLostContent } from '../../../src/state/layer.ts';
import type { ChangeSet, RestoreReport } from '../../../src/state/index.ts';
import { noteInvocation } from './commands.ts';
import { BazelTables } from './tables.ts';

const commands = { noteInvocation };

declare module '../../../src/state/tables/layer-types.ts' {
  interface LayerCommands {
    readonly bazel: typeof commands;
  }
}

export const stateLayer = defineStateLayer({
  Tables: BazelTables,
  commands,
  content: {
    invocation: ({ events }) =>
      events.lost ? [] : events.packs.map(({ blob }) => ({ content: 'blob', digest: blob })),
  },
  sealed: {},
  limitUses: { invocations: ({ holdings }) => holdings.invocations.total },
  dropLost,
});

async function dropLost(changes: ChangeSet, lost: LostContent): Promise<RestoreReport> {
  const { invocations } = changes.state.of(BazelTables);
  const builds = await recordsWithLostContent(changes.state, invocations, lost);
  for (const [key, build] of builds)
    changes.put(invocations, key, { ...build, events: { ...build.events, lost: true } });
  const lines = builds.size === 0 ? [] : [`the events of ${formatCount(builds.size, 'build')}`];
  return { fields: { builds: builds.size }, lines };
}
