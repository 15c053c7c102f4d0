import { type Principal, SYSTEM } from '../../../src/access/auth.ts';
import { ROLES } from '../../../src/access/grants.ts';
import { assert } from '../../../src/base/errors.ts';
import type { TokenId } from '../../../src/base/ids.ts';
import { ISOLATIONS } from '../../../src/jobs/isolation.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { NewName } from '../../../src/state/commands/names.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { assign, bearer, ended, ending, I1, jobId, LOCAL, setProject, started } from '../../src/builders.ts';
import type { Chance } from '../support/chance.ts';
import type { Tally } from '../support/tally.ts';
import { ensure } from '../support/violation.ts';
import { type Habits, MINUTE } from './company.ts';
import type { Content } from './content.ts';
import type { Member } from './member.ts';
import type { Workers } from './workers.ts';

export interface World {
  readonly member: Member;
  readonly workers: Workers;
  readonly tally: Tally;
  readonly sleep: (ms: number) => Promise<void>;
  /** Each call returns another one. */
  readonly nextNumber: () => number;
}

export interface PlannedJob {
  readonly spec: Partial<JobSpec>;
  /** Actions are shared jobs, and the jobs of pipelines have idempotency keys. */
  readonly kind: 'action' | 'pipelineJob';
  readonly inputs?: Content;
  readonly outputs?: Content;
}

/** What a team's clients and the workers of its jobs do. Each method throws what the member refuses. */
export class Team {
  readonly world: World;
  readonly habits: Habits;
  readonly project: string;
  readonly chance: Chance;
  readonly #principal: Principal;

  constructor(world: World, habits: Habits, chance: Chance) {
    this.world = world;
    this.habits = habits;
    this.project = habits.project;
    this.chance = chance;
    this.#principal = bearer(habits.project, habits.project);
  }

  async found(): Promise<void> {
    const { project } = this;
    const grants = [{ projects: [project], scopes: ROLES.maintainer, isolation: ISOLATIONS }];
    const token = { id: project as TokenId, name: project, hash: project, scopes: [], grants, expiresAt: null };
    await this.world.member.run(LOCAL, [setProject(project, { weight: 1 }), { kind: 'createToken', ...token }]);
  }

  async propose(...commands: readonly Command[]): Promise<void> {
    await this.world.member.run(this.#principal, commands);
  }

  async store(content: Content, keepUntil: number | null = null, account = this.project): Promise<void> {
    const added = await this.world.member.store.put(content, { project: account, keepUntil });
    this.world.tally.add('bytes written', added);
  }

  /** Reads what unfinished work needs. */
  need(content: Content): void {
    const missing = this.world.member.store.read(content);
    ensure(missing === null, 'unfinished work has what it needs', () => `${this.project} lacks ${missing?.purpose}`);
  }

  nameFor(space: string, name: string, content: Content, ttlMs: number | null): NewName {
    const type = content.root.folder === null ? 'blob' : 'tree';
    const named = { digest: content.name, content: type, parts: [], bytes: content.bytes, attributes: {} } as const;
    return { space, project: this.project, name, ...named, ttlMs };
  }

  async setNames(set: readonly NewName[], deleted: readonly NewName[] = []): Promise<void> {
    const references = deleted.map(({ space, project, name }) => ({ space, project, name }));
    await this.propose({ kind: 'changeNames', set, deleted: references, owner: null });
  }

  /** Submits jobs together, and lets them wait, read their inputs, run and store their outputs. */
  async runJobs(planned: readonly PlannedJob[]): Promise<void> {
    const { member, workers, sleep, nextNumber, tally } = this.world;
    const jobs = planned.map((job) => ({ ...job, number: nextNumber() }));
    await this.propose(...jobs.map((job) => this.#submission(job.number, job)));
    await sleep(this.chance.exponential(2 * MINUTE));
    await member.run(SYSTEM, [
      ...jobs.map(({ number }) => assign(number, 1, workers.newest)),
      ...jobs.map(({ number }) => started(number, 1, I1, Date.now())),
    ]);
    for (const { inputs } of jobs) if (inputs !== undefined) this.need(inputs);
    await sleep(this.chance.between(MINUTE, 20 * MINUTE));
    for (const { number, outputs } of jobs) {
      if (outputs !== undefined) await this.store(outputs, keepOutputsUntil(this.#running(number), Date.now()));
    }
    await member.run(
      SYSTEM,
      jobs.map(({ number, outputs }) => endOf(number, outputs)),
    );
    for (const { kind } of jobs) tally.add(kind === 'action' ? 'actions' : 'jobs of pipelines');
  }

  #submission(number: number, { spec: some, kind, inputs }: PlannedJob): Command {
    const id = jobId(number);
    const spec = {
      command: ['true'],
      project: this.project,
      ...some,
      ...(inputs && { inputs: { rootDigest: inputs.name } }),
    };
    const common = { kind: 'submit', id, spec, placement: null } as const;
    if (kind === 'action') return { ...common, idempotency: null, shareKey: id };
    return { ...common, idempotency: { key: id, bodyHash: id } };
  }

  #running(number: number): Job {
    const job = this.world.member.replica.findJob(jobId(number));
    assert(job !== null, 'a running job is known');
    return job;
  }
}

function endOf(number: number, outputs: Content | undefined): Command {
  const kept = outputs && {
    outputs: { rootDigest: outputs.name, entries: outputs.blobs.length, bytes: outputs.bytes },
  };
  return ended(number, 1, ending(kept), I1, Date.now());
}
