import type { GitlabConnection, GitlabJob } from '../../gitlab/connection.ts';
import { Table } from './table.ts';

type GitlabRecord = GitlabConnection | GitlabJob;

/** Connections to GitLab servers, by name, and the jobs from there. Key of a job: see `gitlabJobKey`. */
export class GitlabTable extends Table<'gitlab', string, GitlabRecord> {
  readonly connections: ReadonlyMap<string, GitlabConnection>;
  readonly jobs: ReadonlyMap<string, GitlabJob>;
  readonly #connections = new Map<string, GitlabConnection>();
  readonly #jobs = new Map<string, GitlabJob>();

  constructor() {
    super('gitlab', { letter: 'm' });
    this.connections = this.#connections;
    this.jobs = this.#jobs;
  }

  jobsOf(name: string): readonly GitlabJob[] {
    return [...this.#jobs.values()].filter(({ connection }) => connection === name);
  }

  /** The secrets that exist only for its jobs. They must not keep users from creating their own. */
  countSecrets(): number {
    let count = 0;
    for (const { secrets } of this.#jobs.values()) count += secrets.length;
    return count;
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
