import { randomBytes } from 'node:crypto';
import type { PoolCheck } from '../../../src/api/endpoints/pools.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import { machineName } from '../../../src/pools/machine.ts';
import type { Pool } from '../../../src/pools/pool.ts';
import { checkPoolFile, type PoolFile, toPoolSettings } from '../../../src/pools/settings.ts';
import { membersWithEngine, refusePool, withPlatform } from '../../../src/state/member.ts';
import type { EngineError, MachineRequest } from '../../pools/index.ts';
import type { Member } from '../member/member.ts';
import { dispatch, type DispatchAnswer } from '../p2p/dispatch-messages.ts';
import type { EngineLink } from './engine-link.ts';
import { MANAGER_LIMITS, MANAGER_TIMES } from './limits.ts';

type Draft = Pick<Pool, 'name' | 'settings'>;

/** The dry run of a pool's settings. */
export class PoolChecks {
  readonly #member: Member;
  readonly #openLink: (pool: Draft, callMs: number) => EngineLink;
  readonly #requestOf: (pool: Draft, machine: string) => MachineRequest;

  constructor(
    member: Member,
    openLink: (pool: Draft, callMs: number) => EngineLink,
    requestOf: (pool: Draft, machine: string) => MachineRequest,
  ) {
    this.#member = member;
    this.#openLink = openLink;
    this.#requestOf = requestOf;
  }

  /**
   * Asks the engine through the pool's manager, or else through any member that has it.
   * @throws Rejection as `setPool`, and `invalidRequest` with the engine's message; Fault `peerUnreachable`
   */
  async check(name: string, file: PoolFile): Promise<PoolCheck> {
    const { self, replica, network } = this.#member;
    await replica.barrier();
    const settings = toPoolSettings(file);
    const refusal = refusePool(replica.state, name, settings);
    if (refusal !== null) throw toRejection(refusal);
    const able = membersWithEngine(replica.state, settings.driver).map(({ id }) => id);
    const reachable = [self, ...network.connected()];
    const manager = replica.state.pools.get(name)?.manager?.node ?? self;
    const member = [manager, ...reachable].find((id) => able.includes(id) && reachable.includes(id));
    if (member === undefined) {
      throw new Fault('peerUnreachable', `no member with the engine ${settings.driver.engine} can be reached`);
    }
    // Only the manager may check a `fleeting` pool, because a second instance of the plugin can replace the SSH key of
    // the manager's instance.
    if (settings.driver.kind === 'fleeting' && member !== manager && able.includes(manager)) {
      throw new Fault('peerUnreachable', `the member ${manager}, which runs the pool's plugin, cannot be reached`);
    }
    const request = { kind: 'checkPool', name, file: JSON.stringify(file) } as const;
    const timeoutMs = MANAGER_TIMES.checkMs + MANAGER_TIMES.checkMarginMs;
    const { isAccepted, message } = await (member === self
      ? this.checkHere(request)
      : dispatch(network, member, request, timeoutMs));
    if (isAccepted) return { member, message };
    throw new Rejection('invalidRequest', `the dry run on the member ${member} failed: ${message}`, {
      field: 'driver',
    });
  }

  async checkHere({
    name,
    file,
  }: {
    readonly name: string;
    readonly file: string;
  }): Promise<DispatchAnswer<'checkPool'>> {
    const { replica } = this.#member;
    // Catch up first, because the driver may need a secret that was set a moment ago.
    await replica.barrier();
    const draft = { name, settings: withPlatform(replica.state, toPoolSettings(checkPoolFile(parseJson(file)))) };
    // No worker can join with the token in this request, because the machine has no record.
    const request = this.#requestOf(draft, machineName(name, randomBytes(MANAGER_LIMITS.nameBytes)));
    const link = this.#openLink(draft, MANAGER_TIMES.checkMs);
    try {
      return { isAccepted: true, message: await link.check(request) };
    } catch (error) {
      return { isAccepted: false, message: (error as EngineError).message };
    } finally {
      void link.close();
    }
  }
}
