import type { Identity } from '../../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LATEST_LEVEL, refuseBelowLevel } from '../../../../src/state/tables/cluster-level.ts';
import type { Member } from '../../member/member.ts';
import { dispatch, type LevelRequest } from '../../p2p/dispatch-messages.ts';
import type { Upgrader } from '../../leader/upgrader.ts';
import type { PeerNetwork } from '../../p2p/network.ts';
import type { DataFolder } from '../../storage/data-folder.ts';
import { requireClusterWrite } from './member-service.ts';

const TOO_OLD = 'is too old';
const PREPARE_MS = 10_000;
/** The timeout for raising the level. Every member may write to its disk first. */
const RAISE_MS = 20_000;

/** Raises the level of the cluster when a user asks for it at any node. */
export class UpgradeService {
  readonly #member: Member;
  readonly #folder: Pick<DataFolder, 'prepareLevel'>;
  /** Returns the highest level whose jobs this machine's runner process can run. */
  readonly #runnerLevel: () => number;

  constructor(member: Member, folder: Pick<DataFolder, 'prepareLevel'>, runnerLevel: () => number) {
    this.#member = member;
    this.#folder = folder;
    this.#runnerLevel = runnerLevel;
  }

  /**
   * Resolves once the cluster has the highest level that this program supports.
   * @throws Rejection `forbidden`, `needsUpgrade`, `memberUnreachable`, `changeInProgress`; Fault `noLeader`,
   *   `timedOut`
   */
  async upgrade(identity: Identity, upgrader: Pick<Upgrader, 'raise'>): Promise<void> {
    requireClusterWrite(identity);
    const { self, replica, network } = this.#member;
    await replica.barrier();
    const { leader } = replica;
    if (leader === null) throw new Fault('noLeader', 'no leader is known at this node');
    if (leader === self) await upgrader.raise();
    else await this.#askLeader(network, leader);
    await replica.barrier();
    const tooOld = refuseBelowLevel(LATEST_LEVEL, replica.state);
    if (tooOld !== null) throw new Rejection(tooOld.code, tooOld.message);
  }

  /**
   * Checks or prepares a level on this node. Returns why the node cannot accept data of that level, or null if it can.
   */
  async prepareHere(level: number, mode: LevelRequest): Promise<string | null> {
    const runner = this.#runnerLevel();
    if (runner === 0) return 'is not connected to its runner process at the moment';
    if (runner < level) {
      return 'still runs jobs in a runner process of its previous version: wait until they end, or use quorate runner drain';
    }
    if (level > LATEST_LEVEL) return TOO_OLD;
    if (mode === 'prepare') await this.#folder.prepareLevel(level);
    return null;
  }

  /** Checks or prepares a level on any member, including this one, with the result of `prepareHere`. */
  async prepare(member: NodeId, level: number, mode: LevelRequest): Promise<string | null> {
    const { self, network } = this.#member;
    if (member === self) return this.prepareHere(level, mode);
    try {
      return (await dispatch(network, member, { kind: 'prepareLevel', level, mode }, PREPARE_MS)).obstacle;
    } catch (error) {
      if (isUnknownRequest(error)) return TOO_OLD;
      throw error;
    }
  }

  async #askLeader(network: Pick<PeerNetwork, 'request'>, leader: NodeId): Promise<void> {
    try {
      await dispatch(network, leader, { kind: 'raiseLevel' }, RAISE_MS);
    } catch (error) {
      // A leader of an older version does not know the request. The caller then reports the members that are too old.
      if (!isUnknownRequest(error)) throw error;
    }
  }
}

function isUnknownRequest(error: unknown): boolean {
  return error instanceof Rejection && error.code === 'invalidRequest';
}
