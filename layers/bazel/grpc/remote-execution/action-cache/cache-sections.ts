import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { type Identity, jobOfPrincipal } from '../../../../../src/access/auth.ts';
import type { CacheSection } from '../../../../../src/access/cache-section.ts';
import type { JobView } from '../../../../../src/api/views/views.ts';
import { DEFAULT_NAME } from '../../../../../src/jobs/plan.ts';
import type { ResultName } from '../../../../../node/blobs/index.ts';
import type { CoreCalls } from '../../../../../node/server/grpc/index.ts';

/**
 * The part of the action cache to which a caller writes. Instances share no entries. They do share blobs, which can be
 * read only by digest.
 */
export interface CachePartition {
  readonly instance: string;
  readonly section: CacheSection;
}

/** Returns the name of an entry in the table of results (docs/internals/formats.md#the-action-cache). */
export function entryName({ instance, section }: CachePartition, subject: string): ResultName {
  const project = instance === '' ? DEFAULT_NAME : instance;
  const prefix = section === 'protected' ? '' : `${section} `;
  return { project, key: hash('sha256', `${project}\n${prefix}${subject}`) };
}

type SectionCalls = Pick<CoreCalls, 'clusterHas' | 'requiresVerifiedRefs'>;

/** How long the setting of a project is remembered. Asking the main thread would double the cost of a cache hit. */
const SETTINGS = { max: 1000, ttl: 1000 };

/** Decides to which section of the action cache an entry belongs. */
export class CacheSections {
  readonly #core: SectionCalls;
  /**
   * Whether the cluster's level has separate sections. A level never falls, so once this is true the main thread is not
   * asked again.
   */
  #isSeparated = false;
  readonly #requiresVerifiedRefs = new LRUCache<string, boolean>(SETTINGS);

  constructor(core: SectionCalls) {
    this.#core = core;
  }

  /** Returns the section for the entries that this caller uploads. */
  async ofCaller({ principal, isUnprotectedJob, hasLocalChanges }: Identity, instance: string): Promise<CacheSection> {
    if (principal.job === undefined) return await this.#forTokens(instance);
    return isUnprotectedJob || hasLocalChanges ? await this.#forUntrusted() : 'protected';
  }

  /**
   * Returns the section for the result of an executed action. A job can run commands in its actions and so change their
   * outputs, which makes a result only as trustworthy as its submitter. Whether a submitting job has a protected ref is
   * known only during its own calls, so the job counts as untrusted when another caller asks for the result.
   * @param reader the caller who has asked for the result
   */
  async ofExecution(job: Pick<JobView, 'submittedBy' | 'project'>, reader: Identity): Promise<CacheSection> {
    const { submittedBy, project } = job;
    if (jobOfPrincipal(submittedBy) === null) return await this.#forTokens(project);
    return reader.principal.id === submittedBy ? await this.ofCaller(reader, project) : await this.#forUntrusted();
  }

  async #forTokens(instance: string): Promise<CacheSection> {
    const project = instance || DEFAULT_NAME;
    let isRestricted = this.#requiresVerifiedRefs.get(project);
    if (isRestricted === undefined) {
      isRestricted = await this.#core.requiresVerifiedRefs(project);
      this.#requiresVerifiedRefs.set(project, isRestricted);
    }
    return isRestricted ? 'unverified' : 'protected';
  }

  /**
   * Returns the section for an untrusted writer. Until the cluster's level has separate sections, this is `protected`:
   * members of version 0.4 read only that section, so an unprotected entry would be a cache miss on them.
   */
  async #forUntrusted(): Promise<CacheSection> {
    if (!this.#isSeparated && (await this.#core.clusterHas('actionCacheSections'))) this.#isSeparated = true;
    return this.#isSeparated ? 'unprotected' : 'protected';
  }
}
