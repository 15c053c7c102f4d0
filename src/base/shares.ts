import { LIMITS } from './limits.ts';

/** How much a project holds, or how much more it wants. */
export type ProjectAmount = readonly [project: string, amount: number];

/** The placeholder for usage that belongs to no project, such as administrators' requests. No project has this name. */
export const NO_PROJECT = '*';

/** The reserve on top of a shared limit, as a fraction of the limit. */
const RESERVE = 1 / 4;

interface Account {
  /** The amount that the project itself holds. */
  own: number;
  /** The amount that the project and all projects below it hold. */
  total: number;
  /** The accounts of the projects directly below, by the next level of their names. */
  readonly below: Map<string, Account>;
}

/**
 * Counts what each project holds of something that all projects share, and divides its limit among them.
 *
 * While the total is within the limit, every project gets what it asks for. Above the limit there is a reserve of a
 * quarter. A project may then hold four fifths of (limit + reserve - what the other projects hold), which is exactly
 * the limit if the project is alone. The same rule applies at each level of project names, with a smaller reserve, so
 * that any number of projects `team-a/1`, `team-a/2` and so on leave room for `team-b`.
 */
export class Shares {
  readonly #all = newAccount();

  get total(): number {
    return this.#all.total;
  }

  /** Returns the amount that the project itself holds, without the projects below it. */
  of(project: string): number {
    let account: Account | undefined = this.#all;
    for (const level of levelsOf(project)) account = account?.below.get(level);
    return account?.own ?? 0;
  }

  /**
   * Adds to what a project holds.
   * @param amount negative for what the project no longer holds
   */
  add(project: string, amount: number): void {
    addBelow(this.#all, levelsOf(project), 0, amount);
  }

  /** Returns whether the projects may get all of these amounts at once. Negative amounts are released. */
  hasRoom(limit: number, wanted: readonly ProjectAmount[]): boolean {
    if (wanted.reduce((sum, [, amount]) => sum + amount, this.total) <= limit) return true;
    const growth = new Map<string, number>();
    for (const [project, amount] of wanted) growth.set(project, (growth.get(project) ?? 0) + amount);
    for (const [project, amount] of growth) this.add(project, amount);
    const fits = growth.entries().every(([project, amount]) => amount <= 0 || this.#isWithinShare(project, limit));
    for (const [project, amount] of growth) this.add(project, -amount);
    return fits;
  }

  /**
   * Returns how much each project must lose to get within a limit that removes records instead of refusing them. At
   * each level of names, the projects that hold the most lose first. The running time grows with the number of
   * projects.
   */
  surplus(limit: number): Surplus {
    const losses = new Map<string, number>();
    divideLoss(this.#all, [], this.total - limit, losses);
    return new Surplus(losses);
  }

  #isWithinShare(project: string, limit: number): boolean {
    let account = this.#all;
    let depth = 0;
    let most = withReserve(limit, depth);
    for (const level of levelsOf(project)) {
      const next = account.below.get(level) ?? newAccount();
      const left = most - (account.total - next.total);
      most = partOf(left, withReserve(limit, depth + 1), withReserve(limit, depth));
      account = next;
      depth += 1;
    }
    const left = most - (account.total - account.own);
    return account.own <= partOf(left, limit, withReserve(limit, depth));
  }
}

/** Returns the name under which a project is counted. A project that is nested too deeply counts as its ancestor. */
export function holderOf(project: string): string {
  return levelsOf(project).join('/');
}

/** The number of records that each project must still lose. The caller offers the records to `take`, oldest first. */
export class Surplus {
  readonly #losses: Map<string, number>;

  constructor(losses: Map<string, number>) {
    this.#losses = losses;
  }

  get isRemoved(): boolean {
    return this.#losses.size === 0;
  }

  /** Returns the projects that must still lose records, as `holderOf` names them. */
  holders(): readonly string[] {
    return [...this.#losses.keys()];
  }

  has(project: string): boolean {
    return this.#losses.has(holderOf(project));
  }

  lossOf(project: string): number {
    return this.#losses.get(holderOf(project)) ?? 0;
  }

  /** Returns whether a record of the project must be removed. If so, its amount is counted as removed. */
  take(project: string, amount = 1): boolean {
    const name = holderOf(project);
    const loss = this.#losses.get(name);
    if (loss === undefined) return false;
    if (loss > amount) this.#losses.set(name, loss - amount);
    else this.#losses.delete(name);
    return true;
  }
}

/**
 * Returns the limit plus its reserve, which is the most that a set of projects may hold together.
 * @param depth 0 for all projects, 1 for the projects within a name such as `team-a`, 2 within `team-a/web`, and so on
 */
export function withReserve(limit: number, depth = 0): number {
  return limit + Math.ceil((limit * RESERVE) / (depth + 1));
}

/**
 * Returns the fraction `part / whole` of what is left. It rounds down so that something remains for others, but grants
 * the last unit.
 */
function partOf(left: number, part: number, whole: number): number {
  return Math.max(Math.floor((left * part) / whole), Math.min(left, 1));
}

function newAccount(): Account {
  return { own: 0, total: 0, below: new Map() };
}

function levelsOf(project: string): readonly string[] {
  // A malformed command in the log may have a value of any type as the project, which must not throw here.
  if (typeof project !== 'string') return [];
  return project.includes('/') ? project.split('/', LIMITS.projectLevels) : [project];
}

function addBelow(account: Account, levels: readonly string[], depth: number, amount: number): void {
  account.total += amount;
  const level = levels[depth];
  if (level === undefined) {
    account.own += amount;
    return;
  }
  const next = account.below.get(level) ?? newAccount();
  addBelow(next, levels, depth + 1, amount);
  if (next.own === 0 && next.below.size === 0) account.below.delete(level);
  else account.below.set(level, next);
}

/**
 * Divides a loss by lowering the largest parts of an account to the same amount. Names decide ties, so that all
 * replicas agree.
 */
function divideLoss(account: Account, path: readonly string[], loss: number, losses: Map<string, number>): void {
  if (loss <= 0) return;
  const parts = [
    { level: '', held: account.own, next: null },
    ...Array.from(account.below, ([level, next]) => ({ level, held: next.total, next })),
  ].toSorted((a, b) => a.held - b.held || Number(a.level > b.level) - Number(a.level < b.level));
  let kept = account.total - loss;
  for (const [index, { level, held, next }] of parts.entries()) {
    const keeps = Math.min(held, Math.ceil(kept / (parts.length - index)));
    kept -= keeps;
    if (next !== null) divideLoss(next, [...path, level], held - keeps, losses);
    else if (held > keeps) losses.set(path.join('/'), held - keeps);
  }
}
