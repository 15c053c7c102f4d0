import { jobIdentity } from '../../../../node/server/identity/token-service.ts';
import { JobTokenAccess, type RequestObject } from '../../../../node/server/service/access/job-token-access.ts';
import { type ProjectObject, ProjectAccess } from '../../../../node/server/service/access/project-access.ts';
import type { SubmitItem, SubmitResult } from '../../../../node/server/service/jobs/submitter.ts';
import { type Identity, jobPrincipal } from '../../../../src/access/auth.ts';
import type { Scope } from '../../../../src/access/grants.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  bearer,
  changeNames,
  createGroup,
  createSchedule,
  createToken,
  groupId,
  I1,
  jobId,
  noteInvocation,
  R1,
  register,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { announceEngines, setPool } from '../../../src/machine-builders.ts';
import { connectRepository, REPOSITORY_COMMANDS } from '../../../src/repository-builders.ts';
import { createTestRun, updateTestRun } from '../../../src/test-run-builders.ts';
import { JOB_ROLES, PROJECTS, type Project, tokenIdentity, TOKENS } from '../../../support/roles.ts';
import { FakeCore, jobView } from './fake-core.ts';

/** The running job whose token is the one of the role `job`. */
const OWN_ATTEMPT = { id: jobId(1), attempt: 1 };
const IMAGE = 'image';

/** A core whose permissions are the real ones, with a job, a group and so on in each project. */
export class RoleCore extends FakeCore {
  /** The index of the state that `reset` makes. */
  filledAt = 0;
  #access: 'own' | 'project' = 'own';

  constructor() {
    super();
    for (const role of Object.keys(TOKENS)) this.tokensByText.set(role, tokenIdentity(role));
    this.jobTokenAccess.check = (...request) => this.#checkOwn(...request);
    this.projectAccess.check = (...request) => this.#checkProject(...request);
    this.submitter.submit = (identity, items) => this.#submit(identity, items);
    this.reset();
  }

  /** Gives the running job the access that this role stands for. */
  prepareFor(role: string): void {
    const access = JOB_ROLES[role] ?? this.#access;
    if (access === this.#access) return;
    this.#access = access;
    this.reset();
  }

  /** Forgets what requests have changed. */
  reset(): void {
    this.replica = filledReplica(this.#access);
    this.filledAt = this.replica.index;
    const job = jobIdentity(this.replica.state, OWN_ATTEMPT, this.replica.job(1));
    for (const role of Object.keys(JOB_ROLES)) this.tokensByText.set(role, job);
    this.stored.clear();
    for (const { id, plan } of this.replica.state.jobs.values()) {
      this.stored.set(id, { ...jobView(id, { command: ['true'] }, 'running'), project: plan.project });
    }
  }

  async #checkOwn(who: Identity, named: RequestObject | null): Promise<void> {
    const find = async (id: JobId) => this.replica.state.jobs.get(id) ?? null;
    await new JobTokenAccess({ replica: this.replica, jobs: { find } }).check(who, named);
  }

  async #checkProject(who: Identity, scope: Scope, thing: ProjectObject): Promise<void> {
    const get = async (id: JobId) => {
      const job = this.replica.state.jobs.get(id);
      if (job === undefined) throw new Rejection('notFound', `no job has the id ${id}`);
      return job;
    };
    const replica = { state: this.replica.state, barrier: async () => {} };
    await new ProjectAccess({ replica, jobs: { get } }).check(who, scope, thing);
  }

  async #submit(who: Identity, items: readonly SubmitItem[]): Promise<readonly SubmitResult[]> {
    const parent = who.principal.job?.id;
    const commands = items.map(({ spec }, at): Command => {
      const child = parent === undefined ? spec : { parent, ...spec };
      return { kind: 'submit', id: jobId(100 + at), spec: child, placement: null, idempotency: null };
    });
    const results = this.replica.propose(who.principal, commands);
    return results.map((result, at): SubmitResult => {
      const id = jobId(100 + at);
      if (result.ok) this.stored.set(id, jobView(id, { command: ['true'] }, 'queued'));
      return result.ok ? { ok: true, id, existed: false } : result;
    });
  }
}

export function jobIn(project: Project): JobId {
  return jobId(1 + PROJECTS.indexOf(project));
}

export function groupIn(project: Project): GroupId {
  return groupId(1 + PROJECTS.indexOf(project));
}

function filledReplica(access: 'own' | 'project'): TestReplica {
  const replica = new TestReplica();
  const labels = { pipeline: 'record' };
  const ofProject = (project: Project): readonly Command[] => [
    submit(1 + PROJECTS.indexOf(project), { spec: { project, access, resources: { cpu: 0.1 } } }),
    createSchedule(project, { spec: { command: ['true'], project } }),
    { kind: 'setSecret', project, name: 'TOKEN', sealed: 'x' },
    { ...noteInvocation(project, 0, 1), project } as Command,
    createTestRun(project, { project }),
    updateTestRun(project, 1),
    changeNames([IMAGE, project, 'app:1']),
    changeNames(['files', project, 'x']),
  ];
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 2 },
    { kind: 'raiseLevel', level: 3 },
    ...Object.entries(TOKENS).map(([name, { scopes, grants }]): Command => ({
      ...createToken(name, scopes),
      ...(grants && { grants }),
    })),
  );
  replica.system(register(R1, I1, undefined, { 'isolation.sandbox': 'yes' }));
  replica.system(announceEngines(R1));
  expectDone(
    replica,
    'admin',
    PROJECTS.map((project) => setPool({ projects: [project] }, project)),
  );
  // The job of the role `job` has the limits of its submitter.
  expectDone(replica, 'maintainer', ofProject('own'));
  expectDone(replica, 'admin', [...ofProject('another'), createGroup(2, { project: 'another', labels })]);
  replica.system(assign(1, 1), assign(2, 1));
  replica.propose(jobPrincipal(OWN_ATTEMPT), [createGroup(1, { project: 'own', labels })]);
  const resume = (project: Project): Command => ({ kind: 'resumePipeline', id: groupIn(project), ifEnded: 'keep' });
  expectDone(replica, 'admin', PROJECTS.map(resume));
  for (let level = 4; level <= LATEST_LEVEL; level += 1) replica.system({ kind: 'raiseLevel', level });
  for (const id of PROJECTS) {
    expectDone(replica, 'admin', [connectRepository(id, id)]);
    replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, id, event: id });
  }
  return replica;
}

function expectDone(replica: TestReplica, token: string, commands: readonly Command[]): void {
  const refused = replica.propose(bearer(token), commands).find(({ ok }) => !ok);
  if (refused !== undefined) throw new Error(JSON.stringify(refused));
}
