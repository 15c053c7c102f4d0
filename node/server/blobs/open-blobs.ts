import type { PrivateKey } from '@libp2p/interface';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ContentName } from '../../../src/content/content-name.ts';
import { blobLayout, type BlobMembership } from '../../blobs/index.ts';
import { DatabaseWatch } from '../../platform/leveldb/database-watch.ts';
import { encodeNodeKey } from '../../platform/libp2p/identity.ts';
import type { Founding } from '../cluster/founding.ts';
import type { Membership } from '../cluster/membership.ts';
import type { NodeConfig } from '../config/config.ts';
import { type Duty, periodicDuty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';
import type { DataFolder } from '../storage/data-folder.ts';
import { withRepair } from '../storage/repair-advice.ts';
import { type BlobClient, startBlobClient } from './blob-client.ts';
import { registerBlobMetrics } from './blob-metrics.ts';
import type { BucketCredentials } from './bucket-credentials.ts';
import { BucketFeed } from './bucket-feed.ts';
import { createBucketLog } from './bucket-log.ts';
import { registerBucketMetrics } from './bucket-metrics.ts';
import { BucketWatch } from './bucket-watch.ts';
import { checkBulkPort, CopiesWarning } from './bulk-warnings.ts';
import { FirstContact } from './first-contact.ts';
import { ImageRelease } from './image-release.ts';
import type { LayerWithNeeds } from './layer-needs.ts';
import { MemberFeed } from './member-feed.ts';
import { NameRelease } from './name-release.ts';
import { NameSizing } from './name-sizing.ts';
import { NeedFeed, type NeedFeedDependencies } from './need-feed.ts';
import { StorageAdmission } from './storage-admission.ts';

interface MemberWithFolder extends Member {
  readonly config: NodeConfig;
  readonly folder: Pick<DataFolder, 'parts'>;
  readonly founding: Pick<Founding, 'keys' | 'clusterId'>;
  readonly privateKey: PrivateKey;
}

interface OpenBlobsDependencies {
  readonly membership: Membership;
  readonly jobs: NeedFeedDependencies['jobs'];
  readonly bucketCredentials: BucketCredentials;
}

/** The blob store of a node, and the duties around it, which the caller starts. */
export interface OpenedBlobs {
  readonly blobs: BlobClient;
  readonly storage: StorageAdmission;
  readonly blobMembers: MemberFeed;
  readonly bucketFeed: BucketFeed;
  readonly bucketWatch: BucketWatch;
  readonly firstContact: FirstContact;
  readonly neededBlobs: NeedFeed;
  readonly nameExpiry: Duty;
}

const COUNT_NAMES_EVERY_MS = 60_000;

/**
 * Starts the blob thread, and builds the duties that connect it to the replica.
 * @throws as `startBlobClient`
 */
export async function openBlobs(
  member: MemberWithFolder,
  { membership, jobs, bucketCredentials }: OpenBlobsDependencies,
  program: { readonly layers: readonly LayerWithNeeds[]; readonly blobThread: URL },
  shutdown: AsyncDisposableStack,
): Promise<OpenedBlobs> {
  const { self, replica, config, founding, logger, registry, warnings, fatal } = member;
  const { parts } = member.folder;
  const layers = await Promise.all(program.layers.flatMap((layer) => layer.needs?.() ?? []));
  const warning = new CopiesWarning(warnings);
  // The feed is created after the blob thread, which may ask for room at once. Until then every image counts as needed.
  let feed: NeedFeed | null = null;
  const isNeeded = (image: ContentName): boolean => feed?.needsImage(image) ?? true;
  const images = new ImageRelease(member, isNeeded);
  const names: NameRelease = new NameRelease(
    member,
    (name, pinned) => images.deletionOf(name, 'replaced', pinned),
    (project) => blobs.space.measure(project, 'exact'),
  );
  const blobs = shutdown.adopt(
    await startBlobClient(
      {
        entry: program.blobThread,
        logger,
        onFatal: fatal,
        releaseNames: (...request) => names.releasePart(...request),
        bucketLog: createBucketLog(
          replica,
          async () => await feed?.ready(),
          (need) => feed?.has(need) === true,
        ),
        async readDiscards(after) {
          await replica.barrier();
          return [...replica.state.cacheDiscards.values()].filter(({ index }) => index > after);
        },
        onJobWrite: (write) => warning.observe(write),
      },
      {
        folder: parts.blobs,
        capacityBytes: config.blobs.spaceBytes,
        copies: config.blobs.copies,
        mirrors: config.mirrors,
        trees: { filesFolder: parts.inputs, filesBytes: Math.min(LIMITS.inputFilesBytes, config.blobs.spaceBytes) },
        network: {
          self,
          privateKey: encodeNodeKey(member.privateKey),
          clusterKey: founding.keys.clusterKey,
          clusterId: founding.clusterId,
          listen: config.bulk,
          advertise: config.advertise,
        },
      },
    ),
    (opened) => opened.close(),
  );
  // The index can be rebuilt only before it is used, so its damage stops the node.
  const watch = new DatabaseWatch(blobLayout(parts.blobs).index, (fault) => fatal(withRepair(fault, 'restart')));
  shutdown.defer(() => watch.stop());
  await blobs.membership.setKeys(founding.keys.networkKeys());
  registerBlobMetrics(registry, blobs);
  const setMembers: BlobMembership['setMembers'] = async (known) => {
    await blobs.membership.setMembers(known);
    if (known.members.length > 0) await checkBulkPort({ blobs: blobs.membership, warnings }, config.bulk.port);
  };
  const blobMembers = new MemberFeed(member, membership, { setMembers });
  const bucketFeed = new BucketFeed(
    member,
    { blobs: blobs.bucket, credentials: bucketCredentials },
    founding.clusterId,
  );
  const bucketWatch = new BucketWatch(member, blobs.bucket);
  registerBucketMetrics(registry, () => bucketWatch.status());
  const otherMembers = () =>
    replica.leader === null || replica.state.cluster === null ? null : [...membership.members().keys()];
  const firstContact = new FirstContact(member, otherMembers, blobs.membership);
  const neededBlobs = new NeedFeed(member, { layers, jobs, blobs });
  feed = neededBlobs;
  const sizing = new NameSizing(member, blobs.store);
  const storage = new StorageAdmission(member, { feed: neededBlobs, names, sizing, blobs: blobs.space });
  replica.setGate(storage);
  const keepRoom = (): void => {
    if (!replica.isLeader) return;
    sizing.recordMissing().catch((err: unknown) => logger.info({ err }, 'the sizes of names could not be recorded'));
    names.keepRoom().catch((err: unknown) => logger.info({ err }, 'names could not be deleted'));
    images.deleteExpired().catch((err: unknown) => logger.info({ err }, 'expired images could not be deleted'));
  };
  const nameExpiry = periodicDuty(COUNT_NAMES_EVERY_MS, keepRoom);
  return { blobs, storage, blobMembers, bucketFeed, bucketWatch, firstContact, neededBlobs, nameExpiry };
}
