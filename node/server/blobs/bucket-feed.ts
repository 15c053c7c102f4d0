import type { BucketRecord } from '../../../src/space/bucket.ts';
import { bucketOf, previousBucketOf } from '../../../src/state/index.ts';
import type { Duty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';
import type { BucketControl } from '../../blobs/index.ts';
import type { BucketCredentials } from './bucket-credentials.ts';

/**
 * The environment of a member that cannot decrypt the credentials. Such a member must still know of the bucket, or it
 * would report the bucket's content as absent. With only half of a key pair, each request fails before it is sent, and
 * nothing falls back to the credentials of the machine.
 */
const NO_ACCESS = { AWS_ACCESS_KEY_ID: 'unreadable' };
const UNREADABLE = 'this member cannot decrypt the credentials of the bucket: run quorate storage set again';

export interface BucketFeedDependencies {
  readonly blobs: Pick<BucketControl, 'setBucket'>;
  readonly credentials: Pick<BucketCredentials, 'open' | 'noteInUse'>;
}

/** Reports the record of the bucket to the blob thread. That record changes with each segment of the journal. */
export class BucketFeed implements Duty {
  readonly #member: Pick<Member, 'replica' | 'warnings'>;
  readonly #dependencies: BucketFeedDependencies;
  readonly #clusterId: string;
  #reported: BucketRecord | null = null;
  #reportedPrevious: BucketRecord | null = null;
  #env: NodeJS.ProcessEnv | null = null;

  /** @param clusterId the id of this cluster; after a recovery, the record still names the earlier cluster */
  constructor(member: Pick<Member, 'replica' | 'warnings'>, dependencies: BucketFeedDependencies, clusterId: string) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#clusterId = clusterId;
  }

  async start(): Promise<void> {
    await this.#report();
  }

  changed(): void {
    const { state } = this.#member.replica;
    if (bucketOf(state) === this.#reported && previousBucketOf(state) === this.#reportedPrevious) return;
    // The call fails only when the blob thread has ended, which is reported elsewhere.
    this.#report().catch(() => {});
  }

  restored(): void {
    this.changed();
  }

  async #report(): Promise<void> {
    const { replica, warnings } = this.#member;
    const { blobs, credentials } = this.#dependencies;
    const bucket = bucketOf(replica.state);
    if (bucket === null) return;
    const { address, sealed, origin, spaceBytes, position, movedIn } = bucket;
    const previous = previousBucketOf(replica.state);
    if (this.#env === null || sealed !== this.#reported?.sealed) this.#env = credentials.open(sealed);
    this.#reported = bucket;
    this.#reportedPrevious = previous;
    warnings.set('bucketFailing', this.#env === null ? UNREADABLE : null, 'credentials');
    const env = this.#env ?? NO_ACCESS;
    credentials.noteInUse({ address, env });
    await blobs.setBucket({
      address,
      env,
      origin,
      clusterId: this.#clusterId,
      spaceBytes,
      position,
      ...(movedIn !== undefined && { movedIn }),
      ...(previous !== null && {
        previous: { address: previous.address, env: credentials.open(previous.sealed) ?? NO_ACCESS },
      }),
    });
  }
}
