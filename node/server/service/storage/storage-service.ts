import type { Rights } from '../../../../src/access/grants.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { toBucketView } from '../../../../src/api/views/bucket-view.ts';
import type { LimitUsesView, StorageView } from '../../../../src/api/views/storage-view.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LIMIT_GUIDE } from '../../../../src/base/limit-guide.ts';
import type { SpaceUsage } from '../../../../src/space/kinds.ts';
import { needsWarning } from '../../../../src/state/index.ts';
import type { BucketStatus } from '../../../blobs/index.ts';
import type { BucketWatch } from '../../blobs/bucket-watch.ts';
import type { Member } from '../../member/member.ts';
import { dispatch } from '../../p2p/dispatch-messages.ts';
import { REPORTED_FAILURE_LENGTH, REPORTED_PARTS_MAX, type StorageReport } from '../../p2p/storage-report.ts';
import {
  type BucketSources,
  describeBucket,
  describeLimits,
  describeStorage,
  type MemberAnswer,
  selectionFor,
} from './describe-storage.ts';
import type { LimitWatch } from './limit-watch.ts';

/**
 * How long a member waits for its blobs to be counted. After that the count continues in the background, for a later
 * request.
 */
const COUNT_MS = 3_000;
const ANSWER_MS = COUNT_MS + 2_000;

export interface StorageQuery {
  readonly project?: string | undefined;
  readonly consistency: Consistency;
}

export interface StorageServiceDependencies {
  readonly limits: Pick<LimitWatch, 'uses' | 'refresh' | 'usage'>;
  readonly bucket: Pick<BucketWatch, 'status' | 'usage'>;
}

/** Reports what uses the space of the members and of the bucket, and how full the limits are. */
export class StorageService {
  readonly #member: Member;
  readonly #limits: StorageServiceDependencies['limits'];
  readonly #bucket: StorageServiceDependencies['bucket'];

  constructor(member: Member, { limits, bucket }: StorageServiceDependencies) {
    this.#member = member;
    this.#limits = limits;
    this.#bucket = bucket;
  }

  /** @throws Rejection `forbidden`; as `barrier` */
  async view(rights: Rights, { project, consistency }: StorageQuery): Promise<StorageView> {
    const { self, replica } = this.#member;
    const selection = selectionFor(rights, project);
    if (consistency !== 'stale') await replica.barrier();
    const { voters, learners, learnersNext } = replica.consensus.configuration;
    const members = [...new Set([...voters, ...learners, ...learnersNext])].toSorted();
    const [answers, bucket] = await Promise.all([Promise.all(members.map((id) => this.#ask(id))), this.#readBucket()]);
    const view = describeStorage({ self, uses: this.#limits.uses, answers }, selection);
    return bucket === null ? view : { ...view, bucket: describeBucket(bucket, selection) };
  }

  /** Returns the nearly full limits of projects. The values are cached, so every open console can poll them cheaply. */
  warnings(rights: Rights): LimitUsesView {
    const { self } = this.#member;
    const uses = this.#limits.uses.filter((use) => use.project !== null && needsWarning(use));
    return { limits: describeLimits({ self, uses, answers: [] }, selectionFor(rights)) };
  }

  /**
   * Returns what only this member knows about its storage.
   * @throws Fault `diskFailed`
   */
  async reportHere(): Promise<StorageReport> {
    const [bucket, usage] = await Promise.all([
      this.#bucket.status(),
      withTimeout(this.#limits.usage(), COUNT_MS),
      withTimeout(this.#limits.refresh(), COUNT_MS),
    ]);
    const own = this.#limits.uses.filter(({ limit }) => LIMIT_GUIDE[limit].of === 'member' || limit === 'finalJobs');
    return {
      usage: usage === TIMED_OUT || usage === null ? null : withLargestParts(usage),
      ...(bucket !== null && { bucket: toBucketReport(bucket) }),
      limits: own.map(({ limit, used, max }) => ({ limit, used, max })),
    };
  }

  /** Reads the status and use of the bucket, or returns null if the cluster has none. */
  async #readBucket(): Promise<BucketSources | null> {
    const status = await this.#bucket.status();
    const settings = status === null ? null : toBucketView(this.#member.replica.state);
    if (status === null || settings === null) return null;
    const usage = await withTimeout(this.#bucket.usage(), COUNT_MS).catch((error: unknown) => {
      // Show the view without the count: counting may have to read from the bucket, and the view matters most while the
      // bucket fails.
      if (error instanceof Fault) return null;
      throw error;
    });
    return { settings, status, usage: usage === TIMED_OUT ? null : usage };
  }

  async #ask(id: NodeId): Promise<MemberAnswer> {
    const { self, network } = this.#member;
    if (id !== self && !network.connected().includes(id)) return { id, report: 'noAnswer' };
    try {
      const report = await (id === self ? this.reportHere() : dispatch(network, id, { kind: 'getStorage' }, ANSWER_MS));
      return { id, report };
    } catch (error) {
      if (!(error instanceof Rejection || error instanceof Fault)) throw error;
      return { id, report: error.code === 'invalidRequest' ? 'tooOld' : 'noAnswer' };
    }
  }
}

function toBucketReport({ uploadedUntil, failure }: BucketStatus): StorageReport['bucket'] {
  if (failure === null) return { uploadedUntil, failure };
  const message = failure.message.slice(0, REPORTED_FAILURE_LENGTH).toWellFormed();
  return { uploadedUntil, failure: { since: failure.since, message } };
}

function withLargestParts(usage: SpaceUsage): SpaceUsage {
  return { ...usage, parts: usage.parts.toSorted((a, b) => b.bytes - a.bytes).slice(0, REPORTED_PARTS_MAX) };
}
