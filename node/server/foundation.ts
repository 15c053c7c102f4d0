import { randomBytes } from 'node:crypto';
import type { PrivateKey } from '@libp2p/interface';
import type { Logger } from 'pino';
import type { Gauge } from 'prom-client';
import type { StateLayer } from '../../src/state/layer.ts';
import { runnerLayout, runnerRoot } from '../platform/attempts/attempt-layout.ts';
import { roomNow } from '../platform/fs/disk-room.ts';
import { loadNodeKey } from '../platform/libp2p/identity.ts';
import { NodeWarnings } from '../platform/node-warnings.ts';
import { disownCopiedRunner, removeInterrupted } from '../runner/index.ts';
import { removeFolder } from '../worker/images/own-user-namespace.ts';
import { findCluster, type Founding, initialConfiguration, joinIfNeeded, joinAddressesOf } from './cluster/founding.ts';
import { MemberWitness } from './cluster/member-witness.ts';
import type { KnownMembers } from './cluster/membership.ts';
import { expectNotRemoved } from './cluster/removal.ts';
import type { NodeConfig } from './config/config.ts';
import { ClusterClock } from './member/cluster-clock.ts';
import { DutyList } from './member/duty-list.ts';
import type { Member } from './member/member.ts';
import { createRegistry, registerNodeMetrics } from './observability/registry.ts';
import { createPeerNetwork } from './p2p/host.ts';
import { expectNotCopied } from './recovery/copied-folder.ts';
import { expectNotWrong } from './recovery/wrong-state.ts';
import { raftOptions, REPLICA_LIMITS, REPLICA_TIMES } from './replica/limits.ts';
import { registerReplicaMetrics } from './replica/metrics.ts';
import { Replica } from './replica/replica.ts';
import { SYSTEM_RUNTIME } from './replica/runtime.ts';
import { type DataFolder, openDataFolder } from './storage/data-folder.ts';
import { LogRoom } from './storage/log-room.ts';
import { expectAppliedEntries, openLogStore } from './storage/log-store.ts';
import { PREVIOUS_SETTINGS_FILE, type SecretName, SETTINGS_FILE } from './storage/node-files.ts';
import { createSnapshotInbox } from './storage/snapshot-inbox.ts';
import { openStateStore } from './storage/state-store.ts';

/** A member, together with the parts that only its assembly needs. */
export interface Foundation extends Member {
  readonly config: NodeConfig;
  readonly folder: DataFolder;
  readonly room: LogRoom;
  readonly founding: Founding;
  readonly certificateExpiry: Gauge<'listener'>;
  readonly privateKey: PrivateKey;
  readonly witness: MemberWitness;
  readonly introduced: KnownMembers;
  readonly duties: DutyList;
}

interface StartOptions extends Pick<Member, 'fatal'> {
  readonly layers: readonly StateLayer[];
  /** Ends the attempts to join a cluster. */
  readonly signal: AbortSignal;
}

/** Opens the data folder, finds or joins the cluster, and loads the replica without starting it. */
export async function openFoundation(
  config: NodeConfig,
  logger: Logger,
  shutdown: AsyncDisposableStack,
  { fatal, signal, layers }: StartOptions,
): Promise<Foundation> {
  const warnings = new NodeWarnings(logger);
  const room = new LogRoom({ logger, warnings, room: () => roomNow(config.dataDir) }, { dataDir: config.dataDir });
  const runner = runnerLayout(runnerRoot(config.dataDir));
  if (disownCopiedRunner(runner)) logger.warn('this data folder is a copy of one whose runner process still runs');
  await room.prepareStart(() => removeInterrupted({ logger, remove: removeFolder }, runner));
  const folder = shutdown.adopt(await openDataFolder(config.dataDir), (opened) => opened.close());
  shutdown.defer(() => room.close());
  room.keepReserve();

  const founding = await findCluster(folder, config);
  // These checks follow `findCluster`, which completes an interrupted rejoin and so moves the marker files away.
  await expectNotRemoved(folder);
  await expectNotWrong(folder);
  await expectNotCopied(folder);

  const metrics = createRegistry();
  shutdown.defer(() => metrics.stop());
  const { registry } = metrics;
  const { certificateExpiry } = registerNodeMetrics(registry, { warnings, room: () => roomNow(config.dataDir) });
  await beginWithSettings({ config, folder, logger, warnings });

  const { clusterId } = founding;
  const clusterKey = () => founding.keys.networkKeys();
  const monotonicNow = (): number => performance.now();
  const privateKey = await loadNodeKey(folder);
  const witness = shutdown.adopt(
    await MemberWitness.open({ warnings, logger, now: monotonicNow }, { dataDir: config.dataDir, clusterId }),
    (opened) => opened.stop(),
  );
  const network = shutdown.adopt(
    await createPeerNetwork(
      { logger, registry, privateKey, clusterKey, clusterId, witness },
      { listen: config.p2p, advertise: config.advertise, seeds: joinAddressesOf(config) },
    ),
    (opened) => opened.close(),
  );
  const introduced = await joinIfNeeded(folder, founding, { network, logger, signal });

  const time = { clock: new ClusterClock(SYSTEM_RUNTIME), now: Date.now, monotonicNow };
  const observability = { logger, warnings, registry, certificateExpiry, fatal };
  const cluster = { self: network.self, founding, privateKey, network, witness, introduced };
  const base = { config, folder, room, duties: new DutyList(fatal), ...time, ...observability, ...cluster };
  const replica = await openReplica(base, layers, shutdown);
  witness.start({ replica, network });
  return { ...base, replica };
}

async function openReplica(
  foundation: Omit<Foundation, 'replica'>,
  layers: readonly StateLayer[],
  shutdown: AsyncDisposableStack,
): Promise<Replica> {
  const { self, folder, room, network, config, clock, logger, registry, fatal, duties, introduced } = foundation;
  const log = await openLogStore(folder.parts.log, {
    expected: folder.format.nodeId === null ? 'any' : 'existing',
    ensureRoom: room.ensure,
  });
  await folder.bindNode(self);
  const store = await openStateStore(folder.parts.state, log.loaded.snapshot?.index ?? 0, room.ensure, fatal);
  expectAppliedEntries(log, store);
  const inbox = createSnapshotInbox(folder.parts.state, room.ensure, fatal);
  const session = randomBytes(9).toString('base64url');
  const replica = await Replica.open(
    {
      self,
      session,
      layers,
      log,
      store,
      inbox,
      network,
      logger,
      runtime: { ...SYSTEM_RUNTIME, date: () => clock.now() },
    },
    {
      timing: config.timing,
      raft: raftOptions(config.timing),
      initial: initialConfiguration(self, introduced),
      limits: REPLICA_LIMITS,
      times: REPLICA_TIMES,
    },
    duties,
  );
  registerReplicaMetrics(registry, replica, log);
  return shutdown.adopt(replica, (opened) => opened.close());
}

/**
 * Returns whether a token is needed. The cluster's state decides that, and until it has arrived this node's mode does.
 */
export function authMode({ config, replica }: Foundation): 'required' | 'loopbackOpen' {
  return replica.state.cluster?.auth ?? (config.mode === 'dev' ? 'loopbackOpen' : 'required');
}

/**
 * Reports how the settings relate to those of the last start. The settings of a first start are stored at once, so that
 * a node that has joined never lacks them. Stored settings are replaced only by a start that gets as far as listening.
 */
async function beginWithSettings(parts: Pick<Foundation, 'config' | 'folder' | 'logger' | 'warnings'>): Promise<void> {
  const { logger, warnings } = parts;
  const { last, dropped, next } = parts.config.history;
  for (const [at, detail] of dropped.entries()) warnings.set('protectionDropped', detail, String(at));
  if (last === 'used') logger.info({ settings: Object.keys(next) }, 'using the settings of the last start');
  if (last === 'unknown') logger.warn('the settings of the last start are unknown: check that none is missing now');
  if (last === 'none') await storeSettings(parts);
}

export async function storeSettings({ config, folder }: Pick<Foundation, 'config' | 'folder'>): Promise<void> {
  const store = async (name: SecretName, settings: object): Promise<void> => {
    const text = `${JSON.stringify(settings, null, 2)}\n`;
    if ((await folder.readSecret(name)) !== text) await folder.writeSecret(name, text);
  };
  // The previous settings are written first, so that a crash never leaves weaker settings without their warnings.
  await store(PREVIOUS_SETTINGS_FILE, config.history.previous);
  await store(SETTINGS_FILE, config.history.next);
}
