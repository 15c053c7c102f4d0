import { randomBytes } from 'node:crypto';
import { initialConfiguration } from './cluster/founding.ts';
import { raftOptions, REPLICA_LIMITS, REPLICA_TIMES } from './replica/limits.ts';
import { registerReplicaMetrics } from './replica/metrics.ts';
import { Replica } from './replica/replica.ts';
import { SYSTEM_RUNTIME } from './replica/runtime.ts';
import { openLogStore } from './storage/log-store.ts';
import { createSnapshotInbox } from './storage/snapshot-inbox.ts';
import { openStateStore } from './storage/state-store.ts';
import type { Foundation } from './foundation.ts';

export async function openReplica(foundation: Foundation, shutdown: AsyncDisposableStack): Promise<Replica> {
  const { folder, room, network, config, clock, logger, registry, reactions, introduced } = foundation;
  const self = network.self;
  const log = await openLogStore(folder.parts.log, {
    expected: folder.format.nodeId === null ? 'any' : 'existing',
    ensureRoom: room.ensure,
  });
  await folder.bindNode(self);
  const store = await openStateStore(folder.parts.state, log.loaded.snapshot?.index ?? 0, room.ensure);
  const inbox = createSnapshotInbox(folder.parts.state, room.ensure);
  const session = randomBytes(9).toString('base64url');
  const replica = await Replica.open(
    { self, session, log, store, inbox, network, logger, runtime: { ...SYSTEM_RUNTIME, date: () => clock.now() } },
    {
      timing: config.timing,
      raft: raftOptions(config.timing),
      initial: initialConfiguration(self, introduced),
      limits: REPLICA_LIMITS,
      times: REPLICA_TIMES,
    },
    reactions,
  );
  registerReplicaMetrics(registry, replica, log);
  return shutdown.adopt(replica, (opened) => opened.close());
}
