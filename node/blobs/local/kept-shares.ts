import { NO_PROJECT, Shares } from '../../../src/base/shares.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { projectAbove } from '../../../src/projects/project-settings.ts';

/** Whether the next blob of a project is evicted. Blobs are offered in the order in which their time ends. */
export interface Victims {
  has(project: string): boolean;
  /** The project has lost a blob of this size. */
  lose(project: string, size: number): void;
}

/** Of the space that no project keeps from eviction, the part in which only a project's own puts evict its outputs. */
const PROTECTED_PART = 1 / 2;

/**
 * The name under which a project keeps logs and build events. They do not count towards its limit `storage`; those of all
 * projects together are treated like one more project, which is divided among them.
 */
export function reportsAccount(project: string | undefined): string {
  return project === undefined ? NO_PROJECT : `${NO_PROJECT}/${project}`;
}

/** The blobs of this node that projects want to keep until some time, such as outputs, and whose turn it is to lose some. */
export class KeptShares {
  /** By project. */
  readonly #bytes = new Map<string, number>();

  add(project: string, size: number): void {
    this.#bytes.set(project, (this.#bytes.get(project) ?? 0) + size);
  }

  /** First: what projects have beyond their limit `storage`. Null: nothing. */
  overQuota(quotas: ReadonlyMap<string, number>): Victims | null {
    const limited = (project: string): readonly string[] => withAbove(project).filter((name) => quotas.has(name));
    const excess = new Map<string, number>();
    const change = (project: string, by: number): void => {
      for (const name of limited(project)) excess.set(name, (excess.get(name) ?? -(quotas.get(name) ?? 0)) + by);
    };
    for (const [project, bytes] of this.#bytes) change(project, bytes);
    if (excess.values().every((bytes) => bytes <= 0)) return null;
    return {
      has: (project) => limited(project).some((name) => (excess.get(name) ?? 0) > 0),
      lose: (project, size) => change(project, -size),
    };
  }

  /**
   * Then: up to `wanted` bytes of the projects that have most, as long as the protected part stays. Null: nothing.
   * @param room the bytes that are free or reserved for puts
   */
  largest(wanted: number, room: number): Victims | null {
    const shares = new Shares();
    for (const [project, bytes] of this.#bytes) shares.add(project, bytes);
    const surplus = shares.surplus(
      Math.max(0, shares.total - wanted, Math.ceil((shares.total + room) * PROTECTED_PART)),
    );
    if (surplus.isRemoved) return null;
    return { has: (project) => surplus.lossOf(project) > 0, lose: (project, size) => void surplus.take(project, size) };
  }

  /** Last: anything of the project that puts a blob. Callers that are limited to no project count as `default`. */
  own(putter: string): Victims | null {
    const has = (project: string): boolean => ownerOf(project) === ownerOf(putter);
    return this.#bytes.keys().some(has) ? { has, lose: () => {} } : null;
  }
}

function ownerOf(project: string): string {
  const [first = '', second = DEFAULT_NAME] = project.split('/', 2);
  return first === NO_PROJECT ? second : first;
}

function withAbove(project: string): readonly string[] {
  const above = projectAbove(project);
  return above === null ? [project] : [project, ...withAbove(above)];
}
