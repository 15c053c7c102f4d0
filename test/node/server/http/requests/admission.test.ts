import { expect, it } from 'vitest';
import { httpRoutes } from '../../../../../layers/gitlab/runner-api/http-routes.ts';
import { RequestAdmission } from '../../../../../node/server/http/requests/admission.ts';
import { hashSecret } from '../../../../../node/server/identity/token-service.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import { jobId } from '../../../../src/builders.ts';
import { hostingParts } from '../../hosted/hosting-replica.ts';
import { FakeCore } from '../fake-core.ts';

it('requests of hosted runners count as those without a token, unless their headers have a valid one', () => {
  const core = new FakeCore();
  const id = '0123456789abcdef' as TokenId;
  const secret = 's'.repeat(43);
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  const runners = { protocol: 'gitlab', labels: {}, maxJobs: 1, waitMs: 0 } as const;
  const token = { id, name: 'fleet', hash: hashSecret(secret), scopes: [], expiresAt: null, runners };
  expect(core.replica.local({ kind: 'createToken', ...token })).toEqual([{ ok: true }]);
  const job = hostingParts().tokens.format({ id: jobId(1), attempt: 1 });
  const admission = new RequestAdmission();
  for (const route of httpRoutes({ core, layers: [] })) {
    const groupOf = (headers: Record<string, string>) => admission.enter(route, headers).group;
    expect(groupOf({ 'runner-token': `glrt-${id}_${secret}` })).toBe('hosted');
    expect(groupOf({ 'job-token': job })).toBe('hosted');
    expect(groupOf({ 'private-token': job })).toBe('hosted');
    for (const wrong of [`glrt-${id}_${'x'.repeat(43)}`, `qt_${id}_${secret}`, `${job}x`, '']) {
      expect(groupOf({ 'runner-token': wrong })).toBe('publicWrite');
    }
    expect(groupOf({})).toBe('publicWrite');
  }
});
