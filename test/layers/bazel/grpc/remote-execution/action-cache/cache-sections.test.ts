import { expect, it, vi } from 'vitest';
import { CacheSections } from '../../../../../../layers/bazel/grpc/remote-execution/action-cache/cache-sections.ts';
import { type Identity, jobPrincipal } from '../../../../../../src/access/auth.ts';
import { jobId } from '../../../../../src/builders.ts';

const DEVELOPER: Identity = { principal: { id: 'token:developer', token: null, kind: 'token' }, scopes: [] };
const MAIN: Identity = { principal: jobPrincipal({ id: jobId(1), attempt: 1 }), scopes: [] };
const BRANCH: Identity = { principal: jobPrincipal({ id: jobId(2), attempt: 1 }), scopes: [], isUnprotectedJob: true };
const CALLERS = { 'a developer': DEVELOPER, 'a protected job': MAIN, 'an unprotected job': BRANCH };

it.each([
  ['a developer', 'a developer', 'protected'],
  ['a protected job', 'a protected job', 'protected'],
  ['an unprotected job', 'an unprotected job', 'unprotected'],
  ['an unprotected job', 'a developer', 'unprotected'],
  ['an unprotected job', 'a protected job', 'unprotected'],
] as const)('the result of an action that %s submits and %s reads is %s', async (submitter, reader, section) => {
  const sections = new CacheSections({ clusterHas: async () => true, requiresVerifiedRefs: async () => false });
  expect(
    await sections.ofExecution({ submittedBy: CALLERS[submitter].principal.id, project: 'shop' }, CALLERS[reader]),
  ).toBe(section);
});

it('separates nothing while members of version 0.4 may serve the same build', async () => {
  const clusterHas = vi.fn(async () => false);
  const sections = new CacheSections({ clusterHas, requiresVerifiedRefs: async () => false });
  expect(await sections.ofCaller(BRANCH, 'shop')).toBe('protected');
  expect(await sections.ofExecution({ submittedBy: BRANCH.principal.id, project: 'shop' }, DEVELOPER)).toBe(
    'protected',
  );
  clusterHas.mockResolvedValue(true);
  expect(await sections.ofCaller(BRANCH, 'shop')).toBe('unprotected');
});

it('asks the main thread only for unprotected jobs, and only until the cluster has the level', async () => {
  const clusterHas = vi.fn(async () => true);
  const sections = new CacheSections({ clusterHas, requiresVerifiedRefs: async () => false });
  for (const caller of [DEVELOPER, MAIN]) await sections.ofCaller(caller, 'shop');
  expect(clusterHas).not.toHaveBeenCalled();
  for (const caller of [BRANCH, BRANCH]) await sections.ofCaller(caller, 'shop');
  expect(clusterHas).toHaveBeenCalledOnce();
});

it('keeps the entries of a protected job with local changes apart', async () => {
  const sections = new CacheSections({ clusterHas: async () => true, requiresVerifiedRefs: async () => false });
  expect(await sections.ofCaller({ ...MAIN, hasLocalChanges: true }, 'shop')).toBe('unprotected');
});

it('keeps the entries of tokens apart in a project that trusts only its forge', async () => {
  const sections = new CacheSections({ clusterHas: async () => true, requiresVerifiedRefs: async () => true });
  expect(await sections.ofCaller(DEVELOPER, 'shop')).toBe('unverified');
  expect(await sections.ofCaller(BRANCH, 'shop')).toBe('unprotected');
  expect(await sections.ofCaller(MAIN, 'shop')).toBe('protected');
});
