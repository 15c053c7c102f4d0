import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { Pool } from '../../src/pools/pool.ts';
import { type NodeRecord, workerUrlsOf } from '../../src/state/member.ts';
import type { MachineRequest } from '../pools/index.ts';
import { platformLabels } from '../worker/index.ts';
import type { NodeConfig } from './config/config.ts';
import type { Foundation } from './foundation.ts';
import { MachineTokens } from './identity/worker-credentials.ts';
import type { Duty } from './member/duty.ts';
import { issuingKeys } from './open-keys.ts';
import { EngineLink } from './pools/engine-link.ts';
import { MANAGER_TIMES } from './pools/limits.ts';
import { LocalLeftovers } from './pools/local-leftovers.ts';
import { machineRequest } from './pools/machine-request.ts';
import { openDriver } from './pools/open-driver.ts';
import { PoolChecks } from './pools/pool-checks.ts';
import { PoolManagers } from './pools/pool-managers.ts';
import { revealPoolSecret, type SecretSealer } from './secrets/sealer.ts';

type Draft = Pick<Pool, 'name' | 'settings'>;

export interface Pools {
  readonly checks: PoolChecks;
  /**
   * Returns the duty that manages pools.
   * @param localUrl the URL at which processes of this machine reach the API
   */
  duty(localUrl: string): Duty;
}

export function openPools(member: Foundation, sealer: SecretSealer): Pools {
  const { replica, config, founding, logger, clock } = member;
  const tokens = new MachineTokens(issuingKeys(member, replica));
  const linkParts = {
    engines: config.engines,
    openDriver,
    secret: (name: string) => revealPoolSecret({ state: replica.state, sealer }, name),
    logger,
    folder: join(config.dataDir, 'pools'),
  };
  const openLink = ({ name: pool, settings }: Draft, callMs: number = MANAGER_TIMES.callMs): EngineLink =>
    new EngineLink(linkParts, { clusterId: founding.clusterId, pool, settings, callMs });
  let ownUrls: readonly string[] = [];
  const requestOf = ({ settings }: Draft, name: string): MachineRequest => {
    const urls = workerUrlsOf(replica.state, settings);
    return machineRequest(settings, { name, token: tokens.format(name), urls: urls.length > 0 ? urls : ownUrls });
  };
  return {
    checks: new PoolChecks(member, openLink, requestOf),
    duty(localUrl) {
      ownUrls = [localUrl];
      // A follower's clock may lag behind the time of the log until the clocks were compared, so take the later one.
      const now = (): number => Math.max(clock.reached(), replica.state.cluster?.clock ?? 0);
      const leftovers = new LocalLeftovers({ ...linkParts, manages: (pool) => managers.manages(pool) });
      const sweep = (): void => {
        if (Object.values(config.engines).some(({ kind }) => kind === 'local')) leftovers.wake();
      };
      const managers: PoolManagers = new PoolManagers(member, {
        openLink,
        requestOf,
        randomBytes,
        now,
        onRelease: sweep,
      });
      return {
        start() {
          sweep();
          managers.wake();
        },
        changed: (changes) => managers.changed(changes),
        restored: () => managers.wake(),
        async stop() {
          try {
            await managers.stop();
          } finally {
            await leftovers.stop();
          }
        },
      };
    },
  };
}

/** Returns what a member announces about its engines. */
export function announcedEngines({ engines }: NodeConfig): Pick<NodeRecord, 'engines' | 'platform'> {
  const kinds = Object.entries(engines).map(([name, { kind }]) => [name, kind] as const);
  return kinds.length === 0 ? {} : { engines: Object.fromEntries(kinds), platform: platformLabels() };
}
