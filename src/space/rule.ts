// The rule for space: what gives way when a store is full. The manual states it in docs/guides/files.md#space.
// Lasting content, and content that unfinished work needs, are never candidates.
import { Shares } from '../base/shares.ts';
import { isInProject } from '../projects/project-settings.ts';
import type { SpaceKind } from './kinds.ts';

/**
 * How recently content was stored or used. The two youngest ages protect it:
 * - `recent`: stored or used in the last minutes, so a job that is about to be submitted may need it.
 * - `arriving`: stored or used just now, so its copies may be unfinished, or the end of its job not committed.
 *
 * Replaced images may still be deployed by their digest, however old they are. As far as they fit into the share of
 * their project, they are `last` of the old content, and give way only to protect the two youngest ages.
 */
export type Age = 'expired' | 'usual' | 'recent' | 'arriving' | 'last';

/** A holding: all of a project's content of one kind and age. Within a holding, the oldest content is evicted first. */
export interface SpaceHolding {
  readonly project: string;
  readonly kind: SpaceKind;
  readonly age: Age;
  readonly bytes: number;
}

/** The bytes that one holding must give up. */
export interface SpaceLoss<Held extends SpaceHolding = SpaceHolding> {
  readonly holding: Held;
  readonly bytes: number;
}

/** How much space a store must free. */
export interface Pressure {
  /** The number of bytes to free. */
  readonly bytes: number;
  /**
   * The part of `bytes` that must be freed now. As long as recent content stays within `RECENT_PART` of the store, it
   * gives way only to free this amount.
   */
  readonly least: number;
  readonly capacityBytes: number;
  /** The part of the store that lasting content takes. */
  readonly lastingBytes: number;
  /** The limit `storage` in bytes, for each project that has one. */
  readonly quotas: ReadonlyMap<string, number>;
}

/** The fraction of a store up to which recent content is protected. Without a cap, uploads could displace all else. */
export const RECENT_PART = 1 / 2;

/**
 * Chooses what gives way next. The losses may add up to less than the pressure asks for: the caller then subtracts them
 * from the holdings and asks again.
 * @returns the loss of the largest holding first; none if nothing can give way
 */
export function chooseLosses<Held extends SpaceHolding>(
  holdings: readonly Held[],
  { bytes, least, capacityBytes, lastingBytes, quotas }: Pressure,
): readonly SpaceLoss<Held>[] {
  const ofAge = (age: Age): readonly Held[] => holdings.filter((holding) => holding.age === age && holding.bytes > 0);
  const usual = ofAge('usual');
  const recent = ofAge('recent');
  const arriving = ofAge('arriving');
  const newBytes = sumOf(recent) + sumOf(arriving);
  // Replaced images are not deleted for a write that would be refused all the same.
  const last = sumOf(ofAge('last')) + newBytes < least ? [] : ofAge('last');
  const protectedBytes = Math.floor(capacityBytes * RECENT_PART);
  // New content displaces replaced images only until it has its part of the space that lasting content leaves.
  const newExcess = newBytes - Math.floor((capacityBytes - lastingBytes) * RECENT_PART);
  const newLoss = last.length > 0 ? Math.min(least, newExcess) : least;
  const endFlood = (newer: readonly Held[], allowed: number, older: readonly Held[]): readonly SpaceLoss<Held>[] =>
    divideLoss(newer, Math.min(bytes, sumOf(newer) - allowed)).map((loss) => passToOlder(loss, older));
  const steps = [
    () => divideLoss(ofAge('expired'), bytes),
    () => lossesOverQuota(usual, quotas, bytes),
    () => endFlood(arriving, protectedBytes, [...usual, ...recent]),
    () => endFlood(recent, protectedBytes - sumOf(arriving), usual),
    () => divideLoss(usual, bytes),
    () => divideLoss(recent, newLoss),
    () => divideLoss(arriving, newLoss),
    () => divideLoss(last, least),
  ];
  for (const step of steps) {
    const losses = step();
    if (losses.length > 0) return losses.toSorted((a, b) => b.holding.bytes - a.holding.bytes);
  }
  return [];
}

/** Divides a loss among holdings. The projects that hold most lose first, and within a project the largest kinds. */
function divideLoss<Held extends SpaceHolding>(holdings: readonly Held[], bytes: number): readonly SpaceLoss<Held>[] {
  const projects = new Shares();
  for (const holding of holdings) projects.add(holding.project, holding.bytes);
  const surplus = projects.surplus(Math.max(0, projects.total - bytes));
  return [...Map.groupBy(holdings, ({ project }) => project)].flatMap(([project, own]) => {
    const loss = Math.min(surplus.lossOf(project), sumOf(own));
    surplus.take(project, loss);
    return divideAmongKinds(own, loss);
  });
}

function divideAmongKinds<Held extends SpaceHolding>(
  holdings: readonly Held[],
  bytes: number,
): readonly SpaceLoss<Held>[] {
  const kinds = new Shares();
  for (const holding of holdings) kinds.add(holding.kind, holding.bytes);
  const surplus = kinds.surplus(kinds.total - bytes);
  return holdings.map((holding) => ({ holding, bytes: surplus.lossOf(holding.kind) })).filter((loss) => loss.bytes > 0);
}

/**
 * Moves a loss to an older holding of the same project and kind, if there is one, because the oldest content always
 * goes first.
 */
function passToOlder<Held extends SpaceHolding>(loss: SpaceLoss<Held>, older: readonly Held[]): SpaceLoss<Held> {
  const holding = older.find(({ project, kind }) => project === loss.holding.project && kind === loss.holding.kind);
  return holding === undefined ? loss : { holding, bytes: Math.min(loss.bytes, holding.bytes) };
}

/**
 * Returns the losses of the first project whose outputs exceed its limit. That can happen because outputs are stored
 * after their jobs were accepted.
 */
function lossesOverQuota<Held extends SpaceHolding>(
  holdings: readonly Held[],
  quotas: Pressure['quotas'],
  bytes: number,
): readonly SpaceLoss<Held>[] {
  const outputs = holdings.filter(({ kind }) => kind === 'outputs');
  for (const [project, quota] of quotas) {
    const own = outputs.filter((holding) => isInProject(holding.project, project));
    const excess = sumOf(own) - quota;
    if (excess > 0) return divideLoss(own, Math.min(excess, bytes));
  }
  return [];
}

function sumOf(holdings: readonly SpaceHolding[]): number {
  return holdings.reduce((sum, { bytes }) => sum + bytes, 0);
}
