import { describe, expect, it } from 'vitest';
import { claimsOf, type IdentityRule, matchesPattern, rightsOf } from '../../../src/access/identity-provider.ts';
import { LIMITS } from '../../../src/base/limits.ts';

const rule = (claims: Record<string, string>, scopes: IdentityRule['scopes'] = ['jobs:read']): IdentityRule => ({
  claims,
  scopes,
  grants: [],
});

describe('a pattern', () => {
  it.each([
    ['team-a/*', 'team-a/app/web', true],
    ['team-a/*', 'team-ab/app', false],
    ['team-a/*', 'x/team-a/app', false],
    ['repo:org/*:ref:refs/heads/main', 'repo:org/app:ref:refs/heads/main', true],
    ['repo:org/*:ref:refs/heads/main', 'repo:org/app:ref:refs/heads/main2', false],
    ['aba*ba', 'aba', false],
    ['a*b*c', 'axbxc', true],
    ['a*b*c', 'axcxb', false],
    ['*', '', true],
    ['a.c', 'abc', false],
  ])('%s and %s: %s', (pattern, value, matches) => {
    expect(matchesPattern(pattern, value)).toBe(matches);
  });
});

describe('rules', () => {
  it('find claims by name and by JSON pointer, and get only the values that one of them matches', () => {
    const payload = {
      groups: ['team-a', 'book-club'],
      email: 'jane@example.com',
      realm: { 'a/b': ['admin', 'other'] },
      'https://example.com/level': 3,
    };
    const rules = [
      rule({ groups: 'team-*' }),
      rule({ '/realm/a~1b': 'admin', 'https://example.com/level': '3' }),
      rule({ constructor: '*', missing: '*' }),
    ];
    expect(claimsOf(rules, payload)).toEqual({
      groups: ['team-a'],
      '/realm/a~1b': ['admin'],
      'https://example.com/level': ['3'],
      constructor: [],
      missing: [],
    });
  });

  it('yield as few grants as possible, for users in many groups', () => {
    const granted = (projects: string[], queues?: string[]) => ({
      claims: {},
      scopes: [],
      grants: [{ projects, scopes: ['jobs:read' as const], ...(queues && { queues }) }],
    });
    const { grants } = rightsOf([granted(['a']), granted(['b'], ['ci']), granted(['a', 'c']), granted(['a'])], {});
    expect(grants).toEqual([
      { projects: ['a', 'c'], scopes: ['jobs:read'] },
      { projects: ['b'], scopes: ['jobs:read'], queues: ['ci'] },
    ]);
    const many = Array.from({ length: LIMITS.grantNames + 1 }, (_, n) => granted([`p${n}`]));
    expect(rightsOf(many, {}).grants.map(({ projects }) => projects.length)).toEqual([LIMITS.grantNames, 1]);
  });

  it('match only if all their claims do, and add up', () => {
    const rules = [
      rule({ groups: 'a' }, ['jobs:write']),
      rule({ groups: 'b' }, ['jobs:read', 'metrics:read']),
      rule({ groups: 'a', level: '2' }, ['admin']),
      rule({ constructor: '*' }, ['admin']),
    ];
    expect(rightsOf(rules, { groups: ['a', 'b'] })).toEqual({
      scopes: ['jobs:read', 'jobs:write', 'metrics:read'],
      grants: [],
    });
    expect(rightsOf(rules, { groups: ['c'] })).toEqual({ scopes: [], grants: [] });
  });
});
