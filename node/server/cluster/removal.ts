import type { Logger } from 'pino';
import { type Configuration, membersOf } from '../../../raft/index.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { Member } from '../member/member.ts';
import type { DataFolder } from '../storage/data-folder.ts';
import { requestStanding } from './joining.ts';

const REMOVED_FILE = 'removed.json';
/**
 * How long the node keeps running after its removal, so that other members learn that the removal is committed and
 * pending requests are answered.
 */
const LINGER_MS = 1_500;

export const REMOVAL_WATCH_TIMES = {
  reviewMs: 1_000,
  /** After this time without a reachable leader, the members are asked. It is longer than an election takes. */
  cutOffMs: 3_000,
  /** The interval between repeated requests. */
  pollMs: 5_000,
} as const;

/**
 * Detects that this node was removed. The log may contain the removal, but a removed node receives no more entries, and
 * it may have been offline. So a node that cannot reach a leader asks the members. After a rotation of the key they
 * cannot answer, and the node only warns.
 */
export class RemovalWatch {
  readonly #member: Member;
  /** Returns the known addresses of the members. */
  readonly #addresses: () => readonly string[];
  readonly #onRemoved: () => void;
  /**
   * Whether a committed configuration has contained this node since it started. The configurations from before it
   * joined lack the node too, and must not be mistaken for a removal.
   */
  #membership: 'never' | 'was' = 'never';
  #state: 'off' | 'watching' | 'checking' | 'removed' = 'off';
  #timer: Repeating | null = null;
  #leaderSeenAt = 0;
  #checkedAt = Number.NEGATIVE_INFINITY;

  /** @param onRemoved called once */
  constructor(member: Member, addresses: () => readonly string[], onRemoved: () => void) {
    this.#member = member;
    this.#addresses = addresses;
    this.#onRemoved = onRemoved;
  }

  start(): void {
    this.#state = 'watching';
    this.#leaderSeenAt = performance.now();
    this.#timer ??= every(REMOVAL_WATCH_TIMES.reviewMs, () => void this.#review());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
    this.#state = 'off';
  }

  /** @param configuration a committed configuration */
  configurationChanged(configuration: Configuration): void {
    if (membersOf(configuration).has(this.#member.self)) this.#membership = 'was';
    else if (this.#membership === 'was') this.#removed();
  }

  async #review(): Promise<void> {
    const now = performance.now();
    if (!this.#isCutOff()) this.#leaderSeenAt = now;
    const { cutOffMs, pollMs } = REMOVAL_WATCH_TIMES;
    this.#reportKey(now - this.#leaderSeenAt < cutOffMs ? [] : this.#member.network.refusingKey());
    if (this.#state !== 'watching' || now - this.#leaderSeenAt < cutOffMs || now - this.#checkedAt < pollMs) return;
    this.#checkedAt = now;
    this.#state = 'checking';
    const standing = await this.#checkMembership();
    if (!this.#isChecking()) return;
    this.#state = 'watching';
    if (standing === 'none') this.#removed();
  }

  #reportKey(refusing: readonly NodeId[]): void {
    const detail =
      'other members refuse the cluster key of this node, or other programs listen at their addresses. ' +
      'If the key was rotated without this node, do not recover from it: get a join token with `quorate cluster add` ' +
      'at another member, stop this node, and run `quorate rejoin --join TOKEN`. If no member can create a token, ' +
      `the cluster has lost its majority (docs/operations/recovery.md). Refused by ${refusing.join(', ')}`;
    this.#member.warnings.set('keyRefused', refusing.length === 0 ? null : detail);
  }

  /** Whether no leader is reachable. A removed learner may still remember a leader that no longer knows it. */
  #isCutOff(): boolean {
    const { replica, network, self } = this.#member;
    const { leader } = replica;
    return leader === null || (leader !== self && !network.connected().includes(leader));
  }

  #isChecking(): boolean {
    return this.#state === 'checking';
  }

  async #checkMembership(): Promise<'member' | 'none' | 'unknown'> {
    const { network, logger } = this.#member;
    try {
      return await requestStanding(network, this.#addresses());
    } catch (error) {
      logger.debug({ err: error }, 'could not check whether this node is still a member');
      return 'unknown';
    }
  }

  #removed(): void {
    if (this.#state === 'removed') return;
    this.stop();
    this.#state = 'removed';
    this.#onRemoved();
  }
}

/**
 * Stops a removed node, and leaves a file in the data folder so that the next start fails immediately.
 * @throws Rejection always
 */
export async function leaveCluster(
  { folder, logger }: { readonly folder: DataFolder; readonly logger: Logger },
  stop: () => Promise<void>,
): Promise<never> {
  logger.error({ folder: folder.path }, 'this node was removed from the cluster: stopping it and its jobs');
  await folder.writeSecret(REMOVED_FILE, '{}\n');
  await sleep(LINGER_MS);
  await stop();
  throw memberRemoved(folder.path);
}

/** @throws Rejection `memberRemoved` when an earlier run found that this node was removed */
export async function expectNotRemoved(folder: DataFolder): Promise<void> {
  if ((await folder.readSecret(REMOVED_FILE)) !== null) throw memberRemoved(folder.path);
}

function memberRemoved(path: string): Rejection {
  return new Rejection(
    'memberRemoved',
    `this node was removed from its cluster, and the id in its data folder ${path} cannot be used again`,
  );
}
