import { hash } from 'node:crypto';
import { type CacheSection, READ_SECTIONS } from '../../../src/access/cache-section.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { isProtectedKey } from '../../../src/content/content-name.ts';
import { isOfProtectedRef } from '../../../src/jobs/caches.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { readersOf, resultKeyOf, sectionOf } from '../../../src/jobs/reusable-job.ts';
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

/**
 * Remembers which job last ran with each key, and with each name. The entries are in the store of results that build
 * tools use too, and are evicted and discarded with theirs (docs/internals/formats.md#the-results-of-jobs).
 *
 * A look-up of a key reads one entry, that of its own section, and a run replaces the entry of each section that may
 * reuse it. So the loss of an entry causes a miss, and never uncovers the result that it had replaced.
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
    const run = await this.#read(job, sectionOf(job), ['key', key.hash]);
    return run?.key.hash === key.hash && trustsCachesOf(job, run.job) && trustsRefOf(job, run.job) ? run : null;
  }

  /** Returns the last run with the job's name in each section that the job may read, the latest first. */
  async withName(job: Job): Promise<readonly KeyedRun[]> {
    const sections = READ_SECTIONS[sectionOf(job)];
    const runs = await Promise.all(sections.map((section) => this.#read(job, section, nameOf(job))));
    return runs.filter((run) => run !== null).toSorted((a, b) => b.key.readAt - a.key.readAt);
  }

  /**
   * Records that a job is about to run.
   * @throws as `ResultStore.put`
   */
  async record(job: Job, key: ResultKey): Promise<void> {
    const names = [
      ...readersOf(job).map((section) => entryName(job, section, ['key', key.hash])),
      entryName(job, sectionOf(job), nameOf(job)),
    ];
    await Promise.all(names.map((name) => this.#dependencies.store.put(name, Buffer.from(job.id))));
  }

  /** Returns the run that an entry names, or null if its job was deleted, has no key now, or is not known for certain. */
  async #read(reader: Job, section: CacheSection, subject: readonly string[]): Promise<KeyedRun | null> {
    const { store, jobs } = this.#dependencies;
    const bytes = await store.get(entryName(reader, section, subject));
    const job = bytes === null ? null : await jobs.find(Buffer.from(bytes).toString() as JobId);
    if (job?.plan.project !== reader.plan.project || !READ_SECTIONS[section].includes(sectionOf(job))) return null;
    const key = resultKeyOf(job);
    return key === undefined ? null : { job, key };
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

/** Pipelines of several repositories have jobs with the same name, but put their sources into different folders. */
function nameOf({ spec: { name, command, inputs } }: Job): readonly string[] {
  return ['name', name ?? JSON.stringify(command), inputs?.subtree?.at ?? ''];
}

/** The hashed text has no line break, unlike that of every entry which the clients of build caches can write. */
function entryName({ plan: { project } }: Job, section: CacheSection, subject: readonly string[]): ResultName {
  return { project, key: hash('sha256', JSON.stringify([project, section, ...subject])) };
}
