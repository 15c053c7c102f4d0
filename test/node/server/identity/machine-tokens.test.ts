import { expect, it } from 'vitest';
import { MachineTokens } from '../../../../node/server/identity/machine-tokens.ts';

const tokensOf = (clusterId: string) => new MachineTokens({ clusterKey: new Uint8Array(32), clusterId });

it('accepts a token at every member of its cluster, and only for its own machine', () => {
  const token = tokensOf('one').format('ci-a');
  const tried = [token, token.replace('ci-a', 'ci-b'), token.slice(0, -1), tokensOf('other').format('ci-a')];
  expect(tried.map((text) => tokensOf('one').parse(text))).toEqual(['ci-a', null, null, null]);
});
