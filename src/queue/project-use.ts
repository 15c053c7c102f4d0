import { assert } from '../base/errors.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { projectAbove } from '../projects/project-settings.ts';
import { NO_USE, type ResourceUse, withOneLess, withOneMore } from './use.ts';

/** What the jobs of a project and of everything below it use, over all queues. */
export interface ProjectAccount {
  readonly name: string;
  /** The account of the project that contains this one. */
  readonly above: ProjectAccount | null;
  /** The number of jobs that neither run nor are final. */
  readonly queued: number;
  readonly use: ResourceUse;
}

type Mutable = { -readonly [Key in keyof ProjectAccount]: ProjectAccount[Key] } & { readonly above: Mutable | null };

/** The usage of the cluster by project, derived from the jobs that are not final. */
export class ProjectUse {
  readonly #accounts = new Map<string, Mutable>();

  /** The accounts of the projects that have jobs, either their own or those of projects below them. */
  get accounts(): ReadonlyMap<string, ProjectAccount> {
    return this.#accounts;
  }

  /** Adds a job that waits or is queued. */
  enqueue({ project }: Pick<JobPlan, 'project'>): void {
    for (let account: Mutable | null = this.#open(project); account !== null; account = account.above) {
      account.queued += 1;
    }
  }

  /** The reverse of `enqueue`. */
  dequeue({ project }: Pick<JobPlan, 'project'>): void {
    for (let account: Mutable | null = this.#get(project); account !== null; account = account.above) {
      assert(account.queued > 0, 'a project counts its waiting and queued jobs');
      account.queued -= 1;
      this.#closeIdle(account);
    }
  }

  /** Adds a live attempt. */
  addAttempt({ project, demand }: Pick<JobPlan, 'project' | 'demand'>): void {
    for (let account: Mutable | null = this.#open(project); account !== null; account = account.above) {
      account.use = withOneMore(account.use, demand);
    }
  }

  /** The reverse of `addAttempt`. */
  removeAttempt({ project, demand }: Pick<JobPlan, 'project' | 'demand'>): void {
    for (let account: Mutable | null = this.#get(project); account !== null; account = account.above) {
      assert(account.use.running > 0, 'a project counts its live attempts');
      account.use = withOneLess(account.use, demand);
      this.#closeIdle(account);
    }
  }

  #open(name: string): Mutable {
    const known = this.#accounts.get(name);
    if (known !== undefined) return known;
    const above = projectAbove(name);
    const account = { name, above: above === null ? null : this.#open(above), queued: 0, use: NO_USE };
    this.#accounts.set(name, account);
    return account;
  }

  #get(name: string): Mutable {
    const account = this.#accounts.get(name);
    assert(account !== undefined, 'the project of a job that is not final has an account');
    return account;
  }

  #closeIdle({ name, queued, use }: Mutable): void {
    if (queued === 0 && use.running === 0) this.#accounts.delete(name);
  }
}
