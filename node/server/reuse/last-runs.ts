import { hash } from 'node:crypto';
import { type CacheSection, READ_SECTIONS } from '../../../src/access/cache-section.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { isProtectedKey } from '../../../src/content/content-name.ts';
import { isOfProtectedRef } from '../../../src/jobs/caches.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { resultKeyOf } from '../../../src/jobs/reusable-job.ts';
import type { ResultKey } from '../../../src/jobs/reuse.ts';
import type { ResultName, ResultStore } from '../../blobs/index.ts';

export interface LastRunsDependencies {
  readonly store: ResultStore;
  readonly jobs: { find(id: JobId): Promise<Job | null> };
}

/** A job that runs or ran with a key. */
export interface KeyedRun {
  readonly job: Job;
  readonly key: ResultKey;
}

interface Entries {
  /** The latest run comes first. */
  readonly runs: readonly KeyedRun[];
  /** Whether the entry of the reader's own section names a job that is gone, or that no longer has a key. */
  readonly hasLostOwn: boolean;
}

/**
 * Remembers which job last ran with each key, and with each name. The entries are in the store of results that build
 * tools use too, and are evicted and discarded with theirs (docs/internals/formats.md#the-results-of-jobs).
 *
 * An entry is only a hint: the job that it names is returned only if its own record has the right project and section.
 */
export class LastRuns {
  readonly #dependencies: LastRunsDependencies;

  constructor(dependencies: LastRunsDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Returns the last run with this key in each section that the job may read, the latest first. Unlike in the build
   * cache, a protected run is not preferred, because a branch could then never replace it with a fresh one.
   *
   * It returns none if the last run of the job's own section was deleted or retried, because that may have failed.
   */
  async withKey(job: Job, key: ResultKey): Promise<readonly KeyedRun[]> {
    const { runs, hasLostOwn } = await this.#read(job, ['key', key.hash]);
    if (hasLostOwn) return [];
    return runs.filter((run) => run.key.hash === key.hash && trustsCachesOf(job, run.job) && trustsRefOf(job, run.job));
  }

  /** Returns the last run with the job's name in each section that the job may read, the latest first. */
  async withName(job: Job): Promise<readonly KeyedRun[]> {
    return (await this.#read(job, nameOf(job))).runs;
  }

  /**
   * Records that a job is about to run.
   * @throws as `ResultStore.put`
   */
  async record(job: Job, key: ResultKey): Promise<void> {
    const entries = [['key', key.hash], nameOf(job)].map((subject) => entryName(job, sectionOf(job), subject));
    await Promise.all(entries.map((name) => this.#dependencies.store.put(name, Buffer.from(job.id))));
  }

  async #read(reader: Job, subject: readonly string[]): Promise<Entries> {
    const { store, jobs } = this.#dependencies;
    const runs: KeyedRun[] = [];
    let hasLostOwn = false;
    const readSection = async (section: CacheSection): Promise<void> => {
      const bytes = await store.get(entryName(reader, section, subject));
      if (bytes === null) return;
      const job = await jobs.find(Buffer.from(bytes).toString() as JobId);
      const isOfSection = job?.plan.project === reader.plan.project && sectionOf(job) === section;
      const key = isOfSection ? resultKeyOf(job) : undefined;
      if (isOfSection && key !== undefined) runs.push({ job, key });
      else if (section === sectionOf(reader)) hasLostOwn = true;
    };
    await Promise.all(READ_SECTIONS[sectionOf(reader)].map(readSection));
    return { runs: runs.toSorted((a, b) => b.key.readAt - a.key.readAt), hasLostOwn };
  }
}

/** The keys of caches are outside of a job's key, but a job that asks for a protected one must not depend on another. */
function trustsCachesOf({ spec: { caches = [] } }: Job, earlier: Job): boolean {
  return caches.every(({ key }, at) => !isProtectedKey(key) || isProtectedKey(earlier.spec.caches?.[at]?.key));
}

/** A job of a protected ref with local changes shares its section with branches, but its pipeline may still deploy. */
function trustsRefOf({ spec }: Job, earlier: Job): boolean {
  return !isOfProtectedRef(spec) || isOfProtectedRef(earlier.spec) || sectionOf(earlier) === 'protected';
}

function sectionOf({ hasProtectedResults }: Job): CacheSection {
  return hasProtectedResults ? 'protected' : 'unprotected';
}

/** Pipelines of several repositories have jobs with the same name, but put their sources into different folders. */
function nameOf({ spec: { name, command, inputs } }: Job): readonly string[] {
  return ['name', name ?? JSON.stringify(command), inputs?.subtree?.at ?? ''];
}

/** The hashed text has no line break, unlike that of every entry which the clients of build caches can write. */
function entryName({ plan: { project } }: Job, section: CacheSection, subject: readonly string[]): ResultName {
  return { project, key: hash('sha256', JSON.stringify([project, section, ...subject])) };
}
