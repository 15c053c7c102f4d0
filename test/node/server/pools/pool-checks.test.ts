import { describe, expect, it } from 'vitest';
import { EngineError } from '../../../../node/pools/driver.ts';
import type { EngineLink } from '../../../../node/server/pools/engine-link.ts';
import { PoolChecks } from '../../../../node/server/pools/pool-checks.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { checkPoolFile } from '../../../../src/pools/settings.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { TestReplica } from '../../../src/builders.ts';
import { announceEngines, POOL_FILE, setPool } from '../../../src/machine-builders.ts';
import { DISPATCH } from '../../../../node/server/p2p/dispatch-messages.ts';
import { testMember } from '../../../support/test-member.ts';

const PLAIN = 'plain' as NodeId;
const ABLE = 'able' as NodeId;
const FILE = checkPoolFile(POOL_FILE);

/** The checks of a member without engines. */
function setUp(check: () => Promise<string>, connected = [ABLE], commands: Command[] = []): PoolChecks {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 3 }, announceEngines(ABLE));
  for (const command of commands) replica[command.kind === 'setPool' ? 'local' : 'system'](command);
  const checksOf = (self: NodeId): PoolChecks =>
    new PoolChecks(
      testMember({
        self,
        replica: { state: replica.state, barrier: async () => undefined },
        network: {
          connected: () => connected,
          async request(to, _protocol, body) {
            const request = DISPATCH.decode(body);
            return DISPATCH.encodeAnswer(
              request.kind,
              request.kind === 'checkPool' ? await checksOf(to).checkHere(request) : null,
            );
          },
        },
      }),
      () => ({ check, close: async () => undefined }) as unknown as EngineLink,
      (_, name) => ({ name, token: '', workerArguments: [] }),
    );
  return checksOf(PLAIN);
}

describe('the dry run of a pool', () => {
  it('is made by a member with the engine', async () => {
    expect(await setUp(async () => 'Accepted.').check('ci', FILE)).toEqual({ member: ABLE, message: 'Accepted.' });
  });

  it('fails with the message of the engine', async () => {
    const checks = setUp(() => Promise.reject(new EngineError('refused', 'no such partition')));
    await expect(checks.check('ci', FILE)).rejects.toThrow('the dry run on the member able failed: no such partition');
  });

  it('starts no plugin beside that of a manager that cannot be reached', async () => {
    const driver = { kind: 'fleeting' };
    const members = [PLAIN, ABLE].map((node) => ({ ...announceEngines(node), engines: { fleeting: 'fleeting' } }));
    const manager = { kind: 'setPoolManager', pool: 'ci', node: ABLE } as const;
    const checks = setUp(async () => '', [], [...(members as Command[]), setPool({ driver }), manager]);
    await expect(checks.check('ci', checkPoolFile({ ...POOL_FILE, driver }))).rejects.toThrow("runs the pool's plugin");
  });

  it('fails if no such member can be reached', async () => {
    await expect(setUp(async () => '', []).check('ci', FILE)).rejects.toMatchObject({ code: 'peerUnreachable' });
  });
});
