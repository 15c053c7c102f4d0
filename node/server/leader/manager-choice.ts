import { SYSTEM } from '../../../src/access/auth.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { membersWithEngine, type SetPoolManagerCommand } from '../../../src/state/member.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';
import { LEADER_TIMES } from './limits.ts';

/** Gives each pool to one live member that has its engine. */
export class ManagerChoice {
  readonly #member: Member;
  /** Returns for how long this leader has not heard from a member, or 0 while the member is alive. */
  readonly #silentMs: (member: NodeId) => number;
  #isProposing = false;

  constructor(member: Member, silentMs: (member: NodeId) => number) {
    this.#member = member;
    this.#silentMs = silentMs;
  }

  async review(): Promise<void> {
    const { replica, logger } = this.#member;
    if (this.#isProposing || replica.state.pools.size === 0) return;
    const commands = chooseManagers(replica.state, this.#silentMs);
    if (commands.length === 0) return;
    this.#isProposing = true;
    try {
      await replica.propose(SYSTEM, commands);
      for (const { pool, node } of commands) logger.info({ pool, manager: node }, 'chose the manager of a pool');
    } catch (err) {
      logger.warn({ err }, 'the managers of pools were not recorded; trying again');
    } finally {
      this.#isProposing = false;
    }
  }
}

/**
 * Returns the commands that give pools new managers. A manager stays as long as it can, because a new one knows less
 * about the pool. A new manager is the live member with the pool's engine that has the fewest pools.
 */
export function chooseManagers(
  state: Pick<ClusterState, 'pools' | 'nodes'>,
  silentMs: (member: NodeId) => number,
): readonly SetPoolManagerCommand[] {
  const managers = new Map([...state.pools.values()].map(({ name, manager }) => [name, manager?.node ?? null]));
  const loadOf = (id: NodeId): number => [...managers.values()].filter((manager) => manager === id).length;
  const commands: SetPoolManagerCommand[] = [];
  for (const { name, settings, isHeld } of state.pools.values()) {
    if (isHeld === true) continue;
    const current = managers.get(name) ?? null;
    const able = membersWithEngine(state, settings.driver)
      .filter(({ desiredRole }) => desiredRole !== 'leave')
      .map(({ id }) => id);
    if (current !== null && able.includes(current) && silentMs(current) < LEADER_TIMES.managerSilenceMs) continue;
    const [node = null] = able.filter((id) => silentMs(id) === 0).toSorted((a, b) => loadOf(a) - loadOf(b));
    if (node === current) continue;
    managers.set(name, node);
    commands.push({ kind: 'setPoolManager', pool: name, node });
  }
  return commands;
}
