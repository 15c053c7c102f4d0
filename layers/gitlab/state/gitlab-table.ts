import type { GitlabConnection, GitlabJob } from '../rules/connection.ts';
import { type LimitCounting, Table } from '../../../src/state/layer.ts';

type GitlabRecord = GitlabConnection | GitlabJob;

/**
 * Subtracts the secrets that exist only for jobs from the limit, so that they do not keep users from creating their
 * own.
 */
const SECRETS_OF_JOBS: LimitCounting<GitlabRecord> = {
  limit: 'secrets',
  projectOf: (record) => ('job' in record ? record.project : null),
  amountOf: (record) => ('job' in record ? -record.secrets.length : 0),
};

/** Holds the connections to GitLab servers by their names, and the jobs from those servers by their `gitlabJobKey`. */
export class GitlabTable extends Table<'gitlab', string, GitlabRecord> {
  readonly connections: ReadonlyMap<string, GitlabConnection>;
  readonly jobs: ReadonlyMap<string, GitlabJob>;
  readonly #connections = new Map<string, GitlabConnection>();
  readonly #jobs = new Map<string, GitlabJob>();

  constructor() {
    super('gitlab', { counts: [SECRETS_OF_JOBS] });
    this.connections = this.#connections;
    this.jobs = this.#jobs;
  }

  jobsOf(name: string): readonly GitlabJob[] {
    return [...this.#jobs.values()].filter(({ connection }) => connection === name);
  }

  override set(key: string, record: GitlabRecord): this {
    if ('job' in record) this.#jobs.set(key, record);
    else this.#connections.set(key, record);
    return super.set(key, record);
  }

  override delete(key: string): boolean {
    this.#jobs.delete(key);
    this.#connections.delete(key);
    return super.delete(key);
  }

  override clear(): void {
    this.#jobs.clear();
    this.#connections.clear();
    super.clear();
  }
}
