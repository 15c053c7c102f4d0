import pino from 'pino';
import { followNeeds } from '../../../layers/gitlab/member/pipeline-needs.ts';
import type { EntryChange } from '../../../node/blobs/bucket/bucket-catalog.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import type { ReleaseNames } from '../../../node/blobs/local/eviction.ts';
import { createBucketLog } from '../../../node/server/blobs/bucket-log.ts';
import { ImageRelease } from '../../../node/server/blobs/image-release.ts';
import { NameRelease } from '../../../node/server/blobs/name-release.ts';
import { NeedFeed } from '../../../node/server/blobs/need-feed.ts';
import { StorageAdmission } from '../../../node/server/blobs/storage-admission.ts';
import { LEADER_LIMITS } from '../../../node/server/leader/limits.ts';
import { Purger } from '../../../node/server/leader/purger.ts';
import { type Principal, SYSTEM } from '../../../src/access/auth.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import { type LimitUse, limitUses, needsWarning } from '../../../src/state/admission/limit-uses.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { nextDue } from '../../../src/state/tables/queries.ts';
import { LOCAL } from '../../src/builders.ts';
import { testMember } from '../../support/test-member.ts';
import { BUCKET_BYTES, CLUSTER_ID, STORE_BYTES } from './company.ts';
import { LoneReplica } from './lone-replica.ts';
import { MemoryStore, type StoredBlob } from './memory-store.ts';
import { YearBucket } from './year-bucket.ts';

const logger = pino({ level: 'silent' });

export interface MemberObserver {
  /** Called for a blob that can no longer be read. */
  readonly onEvicted: (blob: StoredBlob) => void;
  readonly onCatalogChanged: (changes: readonly EntryChange[]) => void;
}

export interface MemberOptions {
  readonly storage: 'disk' | 'bucket';
  readonly limits: BlobLimits;
}

/** The parts of a leader that decide what is kept, connected as in `openBlobs`. */
export class Member {
  readonly replica: LoneReplica;
  readonly store: MemoryStore;
  readonly bucket: YearBucket | null;
  /** The space that the shares of the projects are parts of. */
  readonly spaceBytes: number;
  readonly #feed: NeedFeed;
  readonly #names: NameRelease;
  readonly #images: ImageRelease;
  readonly #purger: Purger;

  constructor({ onEvicted, onCatalogChanged }: MemberObserver, { storage, limits }: MemberOptions) {
    const now = (): number => Date.now();
    const replica = new LoneReplica((events) => {
      this.#feed.changed(events);
      this.#purger.changed(events);
    });
    const images = new ImageRelease(testMember({ replica, now, logger }), (image) => this.#feed.needsImage(image));
    const names: NameRelease = new NameRelease(
      testMember({ replica, logger }),
      (name, held) => images.deletionOf(name, 'replaced', held),
      (project) => store.needed.measure(project, 'exact'),
    );
    const releaseNames: ReleaseNames = (...request) => names.releasePart(...request);
    this.spaceBytes = storage === 'bucket' ? BUCKET_BYTES : STORE_BYTES;
    const store = new MemoryStore(
      { releaseNames, onEvicted, bucket: () => this.bucket, logger },
      { capacityBytes: STORE_BYTES, spaceBytes: this.spaceBytes, limits },
    );
    const onApplied = (changes: readonly EntryChange[]): void => {
      for (const { before, after } of changes) if (before !== null && after === null) store.noteDropped(before.name);
      onCatalogChanged(changes);
    };
    const log = createBucketLog(testMember({ replica }).replica, async () => {});
    this.bucket =
      storage === 'bucket' ? new YearBucket({ disk: store, log, releaseNames, onApplied, logger }, limits) : null;
    this.#feed = new NeedFeed(testMember({ replica, logger }), {
      layers: [{ followNeeds }],
      jobs: { find: async (id) => replica.findJob(id), allOfGroup: async (id) => replica.jobsOfGroup(id) },
      blobs: { need: (change) => store.needed.change(change) },
    });
    this.#purger = new Purger(testMember({ replica, clock: { reached: now }, logger }), {
      finalJobs: LIMITS.finalJobs,
      batch: LEADER_LIMITS.purgesPerRound,
    });
    // All names of the simulation have their sizes.
    const sizing = { recordMissingIn: async () => {} };
    replica.setGate(
      new StorageAdmission(testMember({ replica }), { feed: this.#feed, names, sizing, blobs: store.needed }),
    );
    this.replica = replica;
    this.store = store;
    this.#names = names;
    this.#images = images;
  }

  async start(): Promise<void> {
    await this.run(SYSTEM, [{ kind: 'createCluster', clusterId: CLUSTER_ID, auth: 'loopbackOpen' }]);
    await this.run(SYSTEM, [{ kind: 'raiseLevel', level: LATEST_LEVEL }]);
    const setting = { address: 's3://memory/prefix', sealed: null, spaceBytes: this.spaceBytes };
    if (this.bucket !== null) await this.run(LOCAL, [{ kind: 'setBucket', ...setting }]);
    await this.#feed.start();
    this.#purger.start();
  }

  /** @throws Rejection for the first command that is refused */
  async run(principal: Principal, commands: readonly Command[]): Promise<void> {
    for (const result of await this.replica.propose(principal, commands)) if (!result.ok) throw toRejection(result);
  }

  /** What the timers of a leader do. */
  async expire(): Promise<void> {
    while ((nextDue(this.replica.state) ?? Infinity) <= Date.now()) await this.run(SYSTEM, [{ kind: 'clock' }]);
    await this.#names.keepRoom();
    await this.#images.deleteExpired();
  }

  /** Counts everything that is needed again, as after a restart or a snapshot. */
  recount(): void {
    this.#feed.restored();
  }

  async warnings(): Promise<readonly LimitUse[]> {
    const { state, finalJobs } = this.replica;
    const kept = await this.store.needed.measureAll('exactShare');
    const used = kept?.shares.values().reduce((sum, share) => sum + share.used, 0) ?? 0;
    const content = kept && { ...kept, store: { used, max: this.spaceBytes } };
    return limitUses(state, { content, heap: null, finalJobs }).filter(needsWarning);
  }
}
