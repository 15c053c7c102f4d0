import { expect, test } from 'vitest';
import { createNodeKey, nodeIdOf, signAs } from '../../../../../node/platform/libp2p/identity.ts';
import { recoveryText, TokenRecovery } from '../../../../../node/server/service/access/token-recovery.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import type { Command } from '../../../../../src/state/proposal.ts';
import { START } from '../../../../src/builders.ts';
import { testMember } from '../../../../support/test-member.ts';

const client = { principal: { id: 'nobody', token: null, kind: 'local' }, scopes: [] } as const;

test('a token is recovered only with a new signature for exactly this token by the key of the node', async () => {
  const key = await createNodeKey();
  const other = await createNodeKey();
  const proposed: Command[] = [];
  const propose = async (_: unknown, commands: readonly Command[]) => {
    proposed.push(...commands);
    return [];
  };
  const recovery = new TokenRecovery(testMember({ self: nodeIdOf(key), replica: { propose }, now: () => START }));
  const request = { id: 't' as TokenId, hash: 'hash', at: START - 59_000 };
  const signature = await signAs(key, recoveryText(request));
  const old = { ...request, at: START - 60_000 };
  for (const wrong of [
    { ...request, signature: await signAs(other, recoveryText(request)) },
    { ...request, signature: '' },
    { ...request, hash: 'other', signature },
    { ...request, at: START, signature },
    { ...old, signature: await signAs(key, recoveryText(old)) },
  ]) {
    await expect(recovery.recover(client, wrong)).rejects.toMatchObject({ code: 'unauthenticated' });
  }
  expect(proposed).toEqual([]);
  await recovery.recover(client, { ...request, signature });
  expect(proposed).toEqual([{ kind: 'recoverToken', id: 't', hash: 'hash' }]);
});
