import { join } from 'node:path';
import type { Logger } from 'pino';
import { z } from 'zod';
import { membersOf } from '../../../raft/index.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { assert } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { every, type Repeating } from '../../platform/every.ts';
import { readIfPresent, writeDurably } from '../../platform/fs/files.ts';
import { nodeId } from '../../platform/messages/declarations.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import type { Witness } from '../p2p/copy-check.ts';
import {
  type CopyKind,
  type RaftPosition,
  mergePromises,
  type RaftPromises,
  promisesSchema,
} from '../p2p/log-position.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { CopyRefusal } from '../recovery/copied-folder.ts';
import type { Replica } from '../replica/replica.ts';
import { seal, unseal } from '../storage/sealed.ts';

const PROMISES_FILE = 'promises';
/**
 * The interval between writes of the promises. A crash of this node loses those that it has seen since the last write.
 */
const REVIEW_MS = 10_000;
/** How long the warning about a copy stays even though the copied member is connected. */
const WARNING_MS = 60 * 60 * 1000;

/**
 * The content of the file. It names the cluster, because a member that continues as another cluster keeps its id, and
 * its positions there cannot be compared with the earlier ones.
 */
const storedPromises = z.object({ clusterId: z.string(), members: z.array(z.tuple([nodeId, promisesSchema])) });

const FINDINGS: Readonly<Record<CopyKind, string>> = {
  twin: 'a second process with a copy of the data folder of',
  outdated: 'a process with an old copy or disk image of the data folder of',
};

export interface MemberWitnessDependencies {
  readonly warnings: Pick<NodeWarnings, 'set'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

export interface MemberWitnessOptions {
  readonly dataDir: string;
  readonly clusterId: string;
}

interface WitnessMember {
  readonly replica: Pick<Replica, 'position' | 'consensus' | 'state'>;
  readonly network: Pick<PeerNetwork, 'connected' | 'onConnectivity'>;
}

/**
 * Detects members that run on an old copy of their data folder. To do so, it remembers the `RaftPromises` of each other
 * member: the term, the vote and the log index that the member has shown. A member cannot know that its own folder was
 * rolled back, so the other members must detect that. Missing data only lets a copy go unnoticed, so the file is
 * written lazily, and is ignored if it is damaged.
 */
export class MemberWitness implements Witness {
  readonly #dependencies: MemberWitnessDependencies;
  readonly #options: MemberWitnessOptions;
  readonly #promises = new Map<NodeId, RaftPromises>();
  /** When a copy of each member was last refused. */
  readonly #copies = new Map<NodeId, number>();
  readonly #refusal = Promise.withResolvers<CopyRefusal>();
  readonly #writes = new Semaphore(1);
  #member: WitnessMember | null = null;
  #timer: Repeating | null = null;
  #stored = '';

  private constructor(dependencies: MemberWitnessDependencies, options: MemberWitnessOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  static async open(dependencies: MemberWitnessDependencies, options: MemberWitnessOptions): Promise<MemberWitness> {
    const witness = new MemberWitness(dependencies, options);
    await witness.#load().catch((err: unknown) => {
      dependencies.logger.warn({ err }, 'the promises of the other members cannot be read; they are learnt again');
    });
    return witness;
  }

  /** Settles when another member has refused this node as a copy. */
  get refusal(): Promise<CopyRefusal> {
    return this.#refusal.promise;
  }

  /** Starts to observe the members. This must be called before the network has members. */
  start(member: WitnessMember): void {
    this.#member = member;
    member.network.onConnectivity(() => this.#observeAcknowledgements());
    this.#timer = every(REVIEW_MS, () => void this.review());
  }

  async stop(): Promise<void> {
    this.#timer?.stop();
    await this.#store();
  }

  position(): RaftPosition {
    return this.#started().replica.position;
  }

  promisesOf(member: NodeId): RaftPromises | null {
    this.#observeAcknowledgements();
    return this.#promises.get(member) ?? null;
  }

  observe(member: NodeId, promises: RaftPromises): void {
    this.#promises.set(member, mergePromises(this.#promises.get(member) ?? promises, promises));
  }

  foundCopy(member: NodeId, kind: CopyKind): void {
    const { warnings, now } = this.#dependencies;
    this.#copies.set(member, now());
    const detail =
      `${FINDINGS[kind]} the member ${member} was refused. To use its machine, run ` +
      `\`quorate rejoin\` there. If the original is gone, also run \`quorate cluster remove ${member}\``;
    warnings.set('memberCopied', detail, member);
  }

  refusedBy(witness: NodeId, kind: CopyKind): void {
    this.#refusal.resolve({ witness, kind });
  }

  /** Forgets the members that were removed, ends old warnings, and stores the promises. */
  async review(): Promise<void> {
    const { warnings, now } = this.#dependencies;
    const { replica, network } = this.#started();
    const members = membersOf(replica.consensus.configuration);
    for (const [member, foundAt] of this.#copies) {
      const isOver = now() - foundAt > WARNING_MS && network.connected().includes(member);
      if (members.has(member) && !isOver) continue;
      this.#copies.delete(member);
      warnings.set('memberCopied', null, member);
    }
    for (const member of this.#promises.keys()) if (replica.state.removed.has(member)) this.#promises.delete(member);
    this.#observeAcknowledgements();
    await this.#store();
  }

  /** Records, on a leader, what the others have acknowledged since their last answer to a ping. */
  #observeAcknowledgements(): void {
    const { consensus } = this.#started().replica;
    for (const { peer, matchIndex } of consensus.progress()) {
      this.observe(peer, { term: 0, vote: null, index: Math.min(matchIndex, consensus.commitIndex) });
    }
  }

  #started(): WitnessMember {
    assert(this.#member !== null, 'the witness is started before the network has members');
    return this.#member;
  }

  async #load(): Promise<void> {
    const path = join(this.#options.dataDir, PROMISES_FILE);
    const bytes = await readIfPresent(path);
    if (bytes === null) return;
    const { clusterId, members } = unseal(bytes, storedPromises, path);
    if (clusterId === this.#options.clusterId) for (const [member, promises] of members) this.observe(member, promises);
  }

  #store(): Promise<void> {
    const { dataDir, clusterId } = this.#options;
    return this.#writes.run(async () => {
      const members = [...this.#promises];
      const current = JSON.stringify(members);
      if (members.length === 0 || current === this.#stored) return;
      try {
        await writeDurably(join(dataDir, PROMISES_FILE), seal({ clusterId, members }), 0o600);
        this.#stored = current;
      } catch (err) {
        this.#dependencies.logger.warn({ err }, 'the promises of the other members could not be stored');
      }
    });
  }
}
