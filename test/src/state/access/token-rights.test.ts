import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { jobPrincipal, type Principal } from '../../../../src/access/auth.ts';
import {
  allowsIn,
  type Grant,
  type JobLimits,
  PROJECT_SCOPES,
  type Scope,
  SCOPES,
} from '../../../../src/access/grants.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { isRefusal } from '../../../../src/base/refusal.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { couldRun } from '../../../../src/matching/feasibility.ts';
import { identify } from '../../../../src/state/access/permissions.ts';
import { decodeRecord, encodeRecord } from '../../../../src/state/codec.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { StateRecord } from '../../../../src/state/tables/tables.ts';
import { randomRuns } from '../../../support/random-runs.ts';
import {
  amounts,
  assign,
  bearer,
  changeNames,
  createToken,
  I1,
  jobId,
  R1,
  register,
  submit,
  TestReplica,
} from '../../builders.ts';

interface Rights {
  readonly scopes: readonly Scope[];
  readonly grants: readonly Grant[];
}

const PROJECTS = ['a', 'a/x', 'b'];
const POOLS = ['gpu', 'cpu', 'none'];
/** Jobs that different limits concern. */
const SPECS: readonly Partial<JobSpec>[] = [
  { isolation: 'sandbox' },
  { isolation: 'process' },
  { image: 'debian' },
  { image: 'quay.io/x/y' },
  { queue: 'ci' },
  { queue: 'ci/x' },
  { priority: 60 },
  { priority: 90 },
  { secrets: ['CI_KEY'] },
  { secrets: ['KEY'] },
  { access: 'project' },
];

const some = (...names: string[]) => fc.subarray(names, { minLength: 1 });
const limits = {
  queues: some('default', 'ci', 'ci/*'),
  priority: fc.constantFrom(50, 60, 90),
  isolation: fc.subarray(['process', 'sandbox', 'image'] as const, { minLength: 1 }),
  images: some('docker.io/library/*', 'docker.io/library/debian', 'quay.io/*'),
  secrets: some('*', 'CI_*', 'CI_KEY'),
  pools: some('gpu', 'cpu'),
  access: fc.constant('own'),
} satisfies { readonly [Name in keyof Required<JobLimits>]: fc.Arbitrary<unknown> };
const projects = some('a', 'a/*', 'b');
const projectScopes = fc.subarray([...PROJECT_SCOPES]);
const scopes = fc.subarray(SCOPES.filter((scope) => scope !== 'admin'));

/** A grant with one limit or none, so that the limits do not hide each other. */
const grant: fc.Arbitrary<Grant> = fc
  .record({
    projects,
    scopes: fc.oneof(fc.constant(PROJECT_SCOPES), projectScopes),
    limit: fc.oneof(
      ...Object.keys(limits).map((name) => fc.record({ [name]: limits[name as keyof JobLimits] })),
      fc.constant({}),
    ),
  })
  .map(({ limit, ...given }) => ({ ...given, ...limit }));
const rights: fc.Arbitrary<Rights> = fc.record({ scopes, grants: fc.array(grant, { maxLength: 2 }) });

/** Other rights, or the same ones with another limit in place of theirs. */
const changes = fc.record({ by: grant, part: fc.constantFrom('limits', 'projects', 'scopes', 'all') });
type Change = typeof changes extends fc.Arbitrary<infer Value> ? Value : never;

function changeRights(held: Rights, { by, part }: Change): Rights {
  const change = (one: Grant): Grant => {
    if (part === 'limits') return { ...by, projects: one.projects, scopes: one.scopes };
    if (part === 'projects') return { ...one, projects: by.projects };
    return part === 'scopes' ? { ...one, scopes: by.scopes } : by;
  };
  return { scopes: held.scopes, grants: held.grants.map(change) };
}

/** A cluster with secrets and the token `t`. */
function clusterWith({ scopes, grants }: Rights): TestReplica {
  const replica = withTokens({ admin: { scopes: ['admin'], grants: [] }, t: { scopes, grants } });
  const secrets = PROJECTS.flatMap((project) =>
    ['CI_KEY', 'KEY'].map((name): Command => ({ kind: 'setSecret', project, name, sealed: 'x' })),
  );
  replica.propose(bearer('admin'), secrets);
  return replica;
}

/** All that a principal may do, found by trying it. */
function tryAll(replica: TestReplica, principal: Principal): ReadonlySet<string> {
  const caller = identify(replica.state, principal, replica.at);
  if (isRefusal(caller) || caller.kind === 'system') return new Set();
  const parent = principal.job && { parent: principal.job.id };
  const first = replica.index * 100;
  const jobs = PROJECTS.flatMap((project) => SPECS.map((spec) => ({ project, ...spec })));
  const results = replica.propose(
    principal,
    jobs.map((spec, n) => submit(first + n, { spec: { ...spec, ...parent } })),
  );
  const runs = jobs.flatMap((spec, n) => {
    if (results[n]?.ok !== true) return [];
    const plan = planOf(replica.job(first + n).spec);
    const able = POOLS.filter((pool) => couldRun({ total: amounts(), labels: { pool, ...ISOLATED } }, plan));
    return able.map((pool) => `${JSON.stringify(spec)} in the pool ${pool}`);
  });
  const commands = PROJECTS.flatMap((project): Command[] => [
    changeNames(['cache', project, 'deps']),
    { kind: 'setSecret', project, name: 'KEY', sealed: 'x' },
  ]);
  const done = replica.propose(principal, commands).flatMap(({ ok }, n) => (ok ? JSON.stringify(commands[n]) : []));
  // What a job may do in spite of its scopes was tried above.
  if (caller.kind === 'job' && caller.access?.state !== 'granted') return new Set([...runs, ...done]);
  const inProjects = PROJECTS.flatMap((project) =>
    SCOPES.filter((scope) => allowsIn(caller, scope, project)).map((scope) => `${scope} in ${project}`),
  );
  return new Set([...caller.scopes, ...inProjects, ...runs, ...done]);
}

function abilitiesOf(held: Rights): ReadonlySet<string> {
  return tryAll(clusterWith(held), bearer('t'));
}

/**
 * Also what a token may do with a part of its grants, which it can give to another: if several allow a job, the job gets
 * the limits of one of them.
 */
function allAbilitiesOf({ scopes, grants }: Rights): ReadonlySet<string> {
  const parts = [grants, ...(grants.length > 1 ? grants.map((one) => [one]) : [])];
  return new Set(parts.flatMap((part) => [...abilitiesOf({ scopes, grants: part })]));
}

const ISOLATED = { 'isolation.process': 'yes', 'isolation.sandbox': 'yes', 'isolation.image': 'yes' };

function created(id: string, { scopes, grants }: Rights, expiresAt: number | null = null): Command {
  return { ...createToken(id, scopes, expiresAt), grants } as Command;
}

function withTokens(tokens: Readonly<Record<string, Rights>>): TestReplica {
  const replica = new TestReplica();
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 2 },
    { kind: 'raiseLevel', level: 3 },
    ...Object.entries(tokens).map(([id, given]) => created(id, given)),
  );
  return replica;
}

/** Submits a job to the project `a` and assigns it. @returns its principal; null: it was refused */
function runJob(replica: TestReplica, by: Principal, n: number, spec: Partial<JobSpec>): Principal | null {
  const own = { project: 'a', resources: { cpu: 0 }, ...(by.job && { parent: by.job.id }) };
  if (replica.propose(by, [submit(n, { spec: { ...spec, ...own } })])[0]?.ok !== true) return null;
  const [pool = 'gpu'] = replica.job(n).limits?.pools ?? [];
  if (n === 0) replica.system(register(R1, I1, amounts(), { pool, ...ISOLATED }));
  expect(replica.system(assign(n, 1))).toMatchObject([{ ok: true }]);
  return jobPrincipal({ id: jobId(n), attempt: 1 });
}

interface Generation {
  readonly access: 'own' | 'project';
  readonly spec: Partial<JobSpec>;
}

/** What the last of these jobs may do after the commands. Each is a child of the one before. */
function abilitiesOfLine(held: Rights, line: readonly Generation[], after: Command[] = []): ReadonlySet<string> {
  const replica = clusterWith(held);
  let by: Principal | null = bearer('t');
  for (const [n, { spec, access }] of line.entries()) by &&= runJob(replica, by, n, { ...spec, access });
  replica.propose(bearer('admin'), after);
  return by === null ? new Set() : tryAll(replica, by);
}

describe('delegation', () => {
  it('only narrows what a token and its jobs may do', async () => {
    await fc.assert(
      fc.property(rights, changes, (some, change) => {
        const holder = { ...some, scopes: [...some.scopes, 'tokens:write' as const] };
        const given = changeRights(some, change);
        const [result] = withTokens({ holder }).propose(bearer('holder'), [created('made', given)]);
        if (result?.ok === true) expect(abilitiesOf(given).difference(allAbilitiesOf(holder))).toEqual(new Set());
      }),
      { numRuns: randomRuns(400) },
    );
  });

  it('gives a job no more than its submitter, and with access to its project nothing more in others', async () => {
    const access = fc.constantFrom('project', 'project', 'own');
    const line = fc.array(fc.record({ access, spec: fc.constantFrom({}, ...SPECS) }), { minLength: 1, maxLength: 3 });
    let withAccess = 0;
    await fc.assert(
      fc.property(rights, line, (held, generations) => {
        const replica = clusterWith(held);
        let submitter = bearer('t');
        let above = allAbilitiesOf(held);
        for (const [n, wanted] of generations.entries()) {
          const job = runJob(replica, submitter, n, { ...wanted.spec, access: wanted.access });
          if (job === null) return;
          const abilities = tryAll(replica, job);
          expect(abilities.difference(above)).toEqual(new Set());
          if (wanted.access === 'project') {
            withAccess += 1;
            const added = abilities.difference(
              abilitiesOfLine(held, generations.slice(0, n + 1).with(n, { ...wanted, access: 'own' })),
            );
            expect([...added].filter((one) => !/"project":"a"| in a$/.test(one))).toEqual([]);
          }
          submitter = job;
          above = abilities;
        }
        replica.propose(bearer('admin'), [{ kind: 'revokeToken', id: 't' as TokenId }]);
        expect([...tryAll(replica, submitter)].filter((one) => /"access"|"kind"|:read|:write/.test(one))).toEqual([]);
      }),
      { numRuns: randomRuns(200) },
    );
    expect(withAccess).toBeGreaterThan(20);
  });

  it('takes nothing from a job or its descendants by giving it access to its project', async () => {
    const specs = fc.array(fc.constantFrom({}, ...SPECS), { minLength: 1, maxLength: 2 });
    const submitters = fc.oneof(rights, fc.constant<Rights>({ scopes: ['admin'], grants: [] }));
    await fc.assert(
      fc.property(submitters, specs, fc.boolean(), (held, wanted, isRevoked) => {
        const [own, project] = (['own', 'project'] as const).map((access) => {
          const line = wanted.map((spec, n): Generation => ({ spec, access: n === 0 ? access : 'own' }));
          return abilitiesOfLine(held, line, isRevoked ? [{ kind: 'revokeToken', id: 't' as TokenId }] : []);
        }) as [ReadonlySet<string>, ReadonlySet<string>];
        const mayAsk = runJob(clusterWith(held), bearer('t'), 0, { ...wanted[0], access: 'project' }) !== null;
        if (mayAsk) expect(own.difference(project)).toEqual(new Set());
      }),
      { numRuns: randomRuns(60) },
    );
  });
});

/** A token as its creator knows it. */
interface Known extends Rights {
  readonly id: string;
  readonly expiresAt: number | null;
  createdWith: string | null;
  isRevoked: boolean;
}

const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('create'),
      by: fc.nat(9),
      change: fc.option(changes),
      rights,
      ttl: fc.constantFrom(null, 1000),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('revoke'), by: fc.nat(9), which: fc.nat(9), created: fc.boolean() }),
  },
  fc.record({ kind: fc.constant('createAgain'), by: fc.nat(9), which: fc.nat(9) }),
  fc.constant({ kind: 'restart' }),
  fc.constant({ kind: 'wait' }),
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** The state machine, and what its tokens should be allowed to do. */
class Tokens {
  readonly #replica = withTokens({ admin: { scopes: ['admin'], grants: [] } });
  readonly #known: Known[] = [
    { id: 'admin', scopes: ['admin'], grants: [], expiresAt: null, createdWith: null, isRevoked: false },
  ];

  take(next: Step): void {
    const pick = (n: number): Known => this.#known[n % this.#known.length]!;
    const ask = (by: Known, command: Command) => this.#replica.propose(bearer(by.id), [command])[0]?.ok === true;
    if ('change' in next) {
      const by = pick(next.by);
      // Most tokens may create others, some of which are like them.
      const fresh = { ...next.rights, scopes: [...next.rights.scopes, 'tokens:write' as const] };
      const given = next.change === null ? fresh : changeRights(by, next.change);
      const id = `t${this.#known.length}`;
      const expiresAt = next.ttl === null ? null : this.#replica.at + next.ttl;
      if (ask(by, created(id, given, expiresAt)))
        this.#known.push({ id, ...given, expiresAt, createdWith: by.id, isRevoked: false });
    } else if ('created' in next) {
      const by = pick(next.by);
      const token = pick(next.which);
      const all = next.created ? ({ created: 'revoke' } as const) : {};
      if (ask(by, { kind: 'revokeToken', id: token.id as TokenId, ...all }))
        this.#revoke(token, next.created ? by : null);
    } else if ('which' in next) {
      // The id is taken while the token exists; afterwards nobody creates another one with it.
      const token = pick(next.which);
      if (!token.isRevoked) ask(pick(next.by), created(token.id, { scopes: SCOPES, grants: [] }));
    } else if (next.kind === 'restart') {
      this.#replica.reload(
        (record) =>
          ({
            ...record,
            value: decodeRecord(record.table, encodeRecord(record.table, record.value as never)),
          }) as StateRecord,
      );
    } else this.#replica.pass(700);
  }

  /** @param kept null: only this token is revoked */
  #revoke(token: Known, kept: Known | null): void {
    token.isRevoked = true;
    for (const one of this.#known.filter(
      ({ id, createdWith, isRevoked }) => createdWith === token.id && !isRevoked && id !== token.id,
    )) {
      if (kept === null || one === kept) one.createdWith = token.createdWith;
      else this.#revoke(one, kept);
    }
  }

  expectRightsAsGiven(): void {
    const { state, at } = this.#replica;
    for (const { id, scopes, grants, expiresAt, isRevoked } of this.#known) {
      const caller = identify(state, bearer(id), at);
      if (isRevoked || (expiresAt !== null && expiresAt <= at)) expect(caller).toHaveProperty('code');
      else expect(caller).toMatchObject({ scopes, grants });
    }
  }
}

it('no sequence of new and revoked tokens, restarts and time gives a token more rights than it was given', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
      const tokens = new Tokens();
      for (const next of steps) {
        tokens.take(next);
        tokens.expectRightsAsGiven();
      }
    }),
    { numRuns: randomRuns(200) },
  );
});
