import type { Principal } from '../../../src/access/auth.ts';
import type { Consistency } from '../../../src/api/fields/fields.ts';
import { formatSize } from '../../../src/api/wording/format.ts';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { type Refusal, refuse, refuseOver } from '../../../src/base/refusal.ts';
import { isInProject, topLevelOf } from '../../../src/projects/project-settings.ts';
import { isNameKind } from '../../../src/space/kinds.ts';
import { type Command, type CommandResult, storageOf } from '../../../src/state/index.ts';
import { findInProjectOrAbove } from '../../../src/state/placement/index.ts';
import { type NeededSize, type MeasurementMode, refuseOverSpace } from '../../blobs/index.ts';
import type { Member } from '../member/member.ts';
import type { ProposalGate } from '../replica/replica.ts';
import type { NameRelease } from './name-release.ts';
import type { NameSizing } from './name-sizing.ts';
import type { NeedFeed } from './need-feed.ts';
import { type StorageClaim, claimsOf, contentKeptByCommand, findFullProjects } from './storage-claims.ts';

export interface StorageAdmissionDependencies {
  readonly names: Pick<NameRelease, 'releaseBytes' | 'releaseForJobs' | 'releaseHalf'>;
  readonly sizing: Pick<NameSizing, 'recordMissingIn'>;
  readonly feed: Pick<NeedFeed, 'isReporting' | 'ready' | 'has' | 'pin'>;
  readonly blobs: { measure(project: string, precision: MeasurementMode): Promise<NeededSize> };
}

type Propose = Parameters<ProposalGate['pass']>[2];

/**
 * Refuses commands that would make a project protect more content from eviction than its limit `storage` or its share
 * of the blob space allows. The state does not know what trees contain, so the proposing node measures them in its blob
 * thread.
 */
export class StorageAdmission implements ProposalGate {
  readonly #member: Member;
  readonly #dependencies: StorageAdmissionDependencies;
  /**
   * One lock per top-level project, so that each claim is measured together with those that were admitted before it.
   */
  readonly #locks = new KeyedLock<string>(topLevelOf);
  /** For each principal, a promise that resolves once its latest submissions were proposed. */
  readonly #submitting = new Map<string, Promise<void>>();

  constructor(member: Member, dependencies: StorageAdmissionDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  pass(principal: Principal, commands: readonly Command[], propose: Propose): Promise<readonly CommandResult[]> {
    const mustWait = this.#submitting.has(principal.id) && mayFollowOthers(commands);
    const { state } = this.#member.replica;
    const keepsContent = commands.some((command) => contentKeptByCommand(state, command) !== null);
    const needsRoom = findFullProjects(state, principal, commands).size > 0;
    return mustWait || keepsContent || needsRoom ? this.#pass(principal, commands, propose) : propose(commands);
  }

  /**
   * Returns the bytes of the inputs of each project, including its subprojects. With the consistency `stale`, the sizes
   * are 0 until this node has caught up.
   */
  async inputsOf(projects: readonly string[], consistency: Consistency): Promise<readonly number[]> {
    const { feed, blobs } = this.#dependencies;
    if (!feed.isReporting && consistency !== 'stale') await feed.ready();
    const sizes = new Map<string, NeededSize>();
    for (const name of new Set(projects.map(topLevelOf))) sizes.set(name, await blobs.measure(name, 'exactJobs'));
    return projects.map((project) => inputsIn(sizes.get(topLevelOf(project))?.inputs ?? new Map(), project));
  }

  async #pass(principal: Principal, commands: readonly Command[], propose: Propose): Promise<readonly CommandResult[]> {
    using pins = new DisposableStack();
    const { refusals, results } = await this.#inOrder(principal, commands, async (before) => {
      const refused = await this.#admitAll(principal, commands, pins);
      const admitted = commands.filter((_, at) => refused[at] === null);
      await this.#makeRoomForJobs(principal, admitted);
      await before;
      return { refusals: refused, results: admitted.length === 0 ? Promise.resolve([]) : propose(admitted) };
    });
    const answers = (await results).values();
    return refusals.map((refusal) => refusal ?? (answers.next().value as CommandResult));
  }

  /**
   * Runs `work`, which must wait for `before` before it proposes. Submissions thus reach the log in the order of the
   * calls, because a job may depend on one that is still being measured.
   */
  async #inOrder<Result>(
    { id }: Principal,
    commands: readonly Command[],
    work: (before: Promise<void> | undefined) => Promise<Result>,
  ): Promise<Result> {
    if (commands[0]?.kind !== 'submit') return await work(undefined);
    const before = this.#submitting.get(id);
    const proposed = Promise.withResolvers<void>();
    this.#submitting.set(id, proposed.promise);
    try {
      return await work(before);
    } finally {
      await before;
      if (this.#submitting.get(id) === proposed.promise) this.#submitting.delete(id);
      proposed.resolve();
    }
  }

  /** Outputs can fill the limit `storage` without passing admission, so the next job makes room, even without inputs. */
  async #makeRoomForJobs(principal: Principal, commands: readonly Command[]): Promise<void> {
    for (const project of findFullProjects(this.#member.replica.state, principal, commands)) {
      await this.#locks.run(project, () => this.#dependencies.names.releaseForJobs(project));
    }
  }

  /**
   * Returns the refusal of each command, or null for one that is admitted. After its first refusal, a project gets the
   * same refusal for all further new content of the proposal, without being measured again.
   */
  async #admitAll(
    principal: Principal,
    commands: readonly Command[],
    pins: DisposableStack,
  ): Promise<readonly (Refusal | null)[]> {
    const { replica } = this.#member;
    const { feed } = this.#dependencies;
    const full = new Map<string, Refusal>();
    const admit = async (claim: StorageClaim): Promise<Refusal | null> => {
      if (claim.use === 'names') await this.#correctCharges(claim.project);
      if (!feed.isReporting) await feed.ready();
      const isKept = claim.needs.every((need) => feed.has(need));
      const release = feed.pin(claim.needs);
      pins.defer(release);
      const refusal = isKept ? null : (full.get(claim.project) ?? (await this.#check(claim, release)));
      if (refusal === null) return null;
      release();
      full.set(claim.project, refusal);
      return refusal;
    };
    const refusals: (Refusal | null)[] = [];
    for (const command of commands) {
      let refusal: Refusal | null = null;
      for (const claim of claimsOf(replica.state, principal, command)) {
        refusal ??= await this.#locks.run(claim.project, () => admit(claim));
      }
      refusals.push(refusal);
    }
    return refusals;
  }

  /** Just after an upgrade, the images of the earlier version would take too much of the limit `storage`. */
  async #correctCharges(project: string): Promise<void> {
    const limit = findInProjectOrAbove(this.#member.replica.state, project, (_, { storageBytes }) => storageBytes);
    if (limit !== null) await this.#dependencies.sizing.recordMissingIn(topLevelOf(project));
  }

  /**
   * Measures a claim, and deletes names to make room if that helps. Returns the refusal, or null if the claim fits.
   * @param release unpins the content of the claim
   */
  async #check(claim: StorageClaim, release: () => void): Promise<Refusal | null> {
    const { replica } = this.#member;
    const { blobs } = this.#dependencies;
    const { project } = claim;
    if (await this.#surelyFits(claim)) return null;
    await replica.barrier();
    for (;;) {
      const size = await blobs.measure(project, 'exact');
      const quota = this.#exceededQuota(claim, size);
      if (quota === null && isWithinShare(claim, size) && !size.hasTooManyEntries) return null;
      if (await this.#makeRoom(claim, quota, size)) continue;
      release();
      return this.#refusal(claim, quota, size, await blobs.measure(project, 'exact'));
    }
  }

  /** Returns whether a claim fits by a cheap estimate, which may be too high but reads only new content. */
  async #surelyFits(claim: StorageClaim): Promise<boolean> {
    const { replica } = this.#member;
    const { blobs } = this.#dependencies;
    const { project, use } = claim;
    // Names are kept whatever their size, so catch up first to count the names that other nodes have admitted.
    if (use === 'names') await replica.barrier();
    const size = await blobs.measure(project, use === 'names' ? 'all' : 'jobs');
    const unread = use === 'names' ? 0 : replica.state.names.bytes.of(topLevelOf(project));
    if (size.hasTooManyEntries || this.#exceededQuota(claim, size) !== null) return false;
    if (isWithinShare(claim, { ...size, bytes: size.bytes + unread })) return true;
    return unread > 0 && (await blobs.measure(project, 'all')).bytes <= size.share;
  }

  #exceededQuota({ project, use, growthOf }: StorageClaim, { inputs }: NeededSize): Quota | null {
    const { state } = this.#member.replica;
    return findInProjectOrAbove(state, project, (name, { storageBytes }) => {
      if (storageBytes === null) return null;
      const growth = growthOf(name);
      if (use === 'names' && growth <= 0) return null;
      const bytes = storageOf(state, name).files + inputsIn(inputs, name) + growth;
      return bytes <= storageBytes ? null : { project: name, value: storageBytes, bytes };
    });
  }

  /** Deletes evictable names, such as caches, if that can make the claim fit. Returns whether any was deleted. */
  async #makeRoom(claim: StorageClaim, quota: Quota | null, size: NeededSize): Promise<boolean> {
    const { names } = this.#dependencies;
    if (!claim.mayReleaseNames || !isWithinShare(claim, size)) return false;
    if (quota === null) return size.isCrowdedByNames && (await names.releaseHalf(topLevelOf(claim.project)));
    return await names.releaseBytes(quota.project, quota.bytes - quota.value, claim.names);
  }

  /**
   * Returns the refusal of a claim that does not fit.
   * @param wanted the size of the project with the content of the claim
   * @param now the size without that content
   */
  #refusal(claim: StorageClaim, quota: Quota | null, wanted: NeededSize, now: NeededSize): Refusal {
    if (quota !== null) {
      const { project: name, value, bytes } = quota;
      const stored = storageOf(this.#member.replica.state, name).files + inputsIn(now.inputs, name);
      const what = `the project ${name} stores ${formatSize(stored)} of ${formatSize(value)} in inputs, outputs, caches and images`;
      return refuseOver(
        'storageFull',
        { name: 'storage', value },
        `${what}, and this needs ${formatSize(bytes - stored)} more (storage)`,
      );
    }
    const name = topLevelOf(claim.project);
    if (!isWithinShare(claim, wanted)) return refuseOverSpace(name, now, wanted.bytes - now.bytes);
    const tooMany = `the inputs and caches of the project ${name} would have too many files or folders`;
    return refuse('storageFull', `${tooMany}; to make room, cancel waiting jobs (\`quorate job cancel ID\`)`);
  }
}

/** The limit `storage` of a project, and the bytes that the project would store with the claim. */
interface Quota {
  readonly project: string;
  readonly value: number;
  readonly bytes: number;
}

/**
 * Returns whether the claim fits into the project's share. Evictable names, such as caches, do not count towards the
 * share, so they always fit.
 */
function isWithinShare({ needs }: StorageClaim, { bytes, share }: NeededSize): boolean {
  return bytes <= share || needs.every(({ use }) => isNameKind(use));
}

function inputsIn(inputs: NeededSize['inputs'], project: string): number {
  return inputs.entries().reduce((sum, [name, bytes]) => (isInProject(name, project) ? sum + bytes : sum), 0);
}

/** Returns whether the commands submit jobs that may depend on earlier submissions. */
function mayFollowOthers(commands: readonly Command[]): boolean {
  const [first] = commands;
  if (first?.kind !== 'submit') return false;
  return commands.length > 1 || first.batch !== undefined || first.spec.dependsOn !== undefined;
}
