import { logsAccount } from '../../../node/blobs/local/stored-keeping.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { ACTIONS_PER_DAY, DAY, HOUR, MB } from './company.ts';
import { type Content, fileOf, folderOf } from './content.ts';
import type { PlannedJob, Team } from './team.ts';

const TARGETS = 8;
const CHANGE_PROBABILITY = 1 / 4;
const OUTPUT_BYTES = 10 * MB;
/** As `specOfAction` has it. */
const ACTION = { kind: 'action', spec: { retention: '1d' } } as const;
const BUILDS_OF_FULL_DAY = 10;

/** A result that a build has used within this time should still be there. */
export const BUILD_CACHE_REACH_MS = 2 * DAY;

interface Result {
  readonly outputs: Content;
  usedAt: number;
}

/** A team's builds with remote execution. An action runs if its target has changed or its outputs are gone. */
export class Builds {
  readonly #team: Team;
  readonly #results = new Map<number, Result>();

  constructor(team: Team) {
    this.#team = team;
  }

  async build(): Promise<void> {
    const { project, chance, world } = this.#team;
    const id = `build-${world.nextNumber()}`;
    const built = new Map<number, Content>();
    for (let target = 0; target < TARGETS; target += 1) {
      if (!chance.happens(CHANGE_PROBABILITY) && this.#isCached(target)) continue;
      built.set(target, folderOf('build cache', [fileOf('build cache', `${id} ${target}`, OUTPUT_BYTES)]));
    }
    if (built.size > 0) await this.#team.runJobs(Array.from(built.values(), (outputs) => ({ ...ACTION, outputs })));
    for (const [target, outputs] of built) this.#results.set(target, { outputs, usedAt: Date.now() });
    const pack = fileOf('logs', id, MB / 10);
    await this.#team.store(pack, Date.now() + LIMITS.invocationTtlMs, logsAccount(project));
    const events = { last: 1, packs: [{ blob: pack.name, bytes: pack.bytes }] };
    await this.#team.propose({ kind: 'noteInvocation', id, project, after: 0, events, facts: {} });
  }

  /** The actions of the whole company for one day. Running as many each day would take too long. */
  async runFullDay(): Promise<void> {
    for (let build = 0; build < BUILDS_OF_FULL_DAY; build += 1) {
      await this.#team.runJobs(Array.from({ length: ACTIONS_PER_DAY / BUILDS_OF_FULL_DAY }, (): PlannedJob => ACTION));
      await this.#team.world.sleep(HOUR);
    }
  }

  #isCached(target: number): boolean {
    const { member, tally } = this.#team.world;
    const result = this.#results.get(target);
    if (result === undefined) return false;
    const isHit = member.store.read(result.outputs) === null;
    if (Date.now() - result.usedAt <= BUILD_CACHE_REACH_MS)
      tally.add(isHit ? 'build cache hits' : 'build cache misses');
    result.usedAt = Date.now();
    return isHit;
  }
}
