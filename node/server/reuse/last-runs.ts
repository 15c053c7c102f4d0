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

interface Entry {
  /** The `readAt` of the run's key, by which entries of different sections are ordered. */
  readonly readAt: number;
  /** Null if the job was deleted or retried, or is not known for certain. */
  readonly run: KeyedRun | null;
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
   * Returns the last run with this key in the sections that the job may read. Unlike in the build cache, a protected
   * run is not preferred, because a branch could then never replace it with a fresh one.
   *
   * If that run is gone or cannot be trusted, there is none. An earlier one does not count, because the last may have
   * failed.
   */
  async withKey(job: Job, key: ResultKey): Promise<KeyedRun | null> {
    const [last] = await this.#read(job, ['key', key.hash]);
    const run = last?.run ?? null;
    return run?.key.hash === key.hash && trustsCachesOf(job, run.job) && trustsRefOf(job, run.job) ? run : null;
  }

  /** Returns the last run with the job's name in each section that the job may read, the latest first. */
  async withName(job: Job): Promise<readonly KeyedRun[]> {
    return (await this.#read(job, nameOf(job))).flatMap(({ run }) => run ?? []);
  }

  /**
   * Records that a job is about to run.
   * @throws as `ResultStore.put`
   */
  async record(job: Job, key: ResultKey): Promise<void> {
    const { store } = this.#dependencies;
    const value = Buffer.from(`${job.id} ${key.readAt}`);
    await Promise.all([
      // A crash must not bring back the result of another section that this run overrules.
      store.put(entryName(job, sectionOf(job), ['key', key.hash]), value, 'synced'),
      store.put(entryName(job, sectionOf(job), nameOf(job)), value),
    ]);
  }

  /** Returns the entries of the sections that a job may read, the latest first. */
  async #read(reader: Job, subject: readonly string[]): Promise<readonly Entry[]> {
    const { store, jobs } = this.#dependencies;
    const readSection = async (section: CacheSection): Promise<readonly Entry[]> => {
      const name = entryName(reader, section, subject);
      if ((await store.get(name, 'any')) === null) return [];
      const bytes = await store.get(name);
      // The members do not agree on the entry, as during a restart. It may be the latest.
      if (bytes === null) return [{ readAt: Number.MAX_SAFE_INTEGER, run: null }];
      const [id, readAt] = Buffer.from(bytes).toString().split(' ');
      const job = await jobs.find(id as JobId);
      const isOfSection = job?.plan.project === reader.plan.project && sectionOf(job) === section;
      const key = isOfSection ? resultKeyOf(job) : undefined;
      return [{ readAt: Number(readAt), run: isOfSection && key !== undefined ? { job, key } : null }];
    };
    const entries = await Promise.all(READ_SECTIONS[sectionOf(reader)].map(readSection));
    return entries.flat().toSorted((a, b) => b.readAt - a.readAt);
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
