import { Rejection } from '../../base/errors.ts';
import { type Feature, FIRST_LEVEL, levelHas } from '../../base/features.ts';
import type { NodeId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { ClusterRecord, NodeRecord } from './records.ts';

/**
 * Members of different versions can form one cluster, because nothing new is written before all of them understand it.
 * The level of the cluster is part of the replicated state and says what may be written. The leader raises it once all
 * members support a higher one (docs/operations/upgrading.md).
 *
 * Each release that adds to `FEATURES` adds one line here.
 */
const LEVELS: readonly ClusterLevel[] = [
  { level: 1, version: '0.1.0' },
  { level: 2, version: '0.2.0' },
  { level: 3, version: '0.3.0' },
  { level: 4, version: '0.4.0' },
  { level: 5, version: '0.5.0' },
  { level: 6, version: '0.6.0' },
];

interface ClusterLevel {
  readonly level: number;
  /** The first version that supports the level. */
  readonly version: string;
}

/** The highest level that this program supports. New clusters have it from the start. */
export const LATEST_LEVEL = Math.max(...LEVELS.map(({ level }) => level));

export interface ClusterPart {
  readonly cluster: ClusterRecord | null;
}

export function levelOf({ cluster }: ClusterPart): number {
  return cluster?.level ?? FIRST_LEVEL;
}

export function clusterHas(state: ClusterPart, feature: Feature): boolean {
  return levelHas(levelOf(state), feature);
}

/** Returns the highest level that a version supports, among the levels that this program knows. */
export function levelOfVersion(version: string): number {
  const supported = LEVELS.filter((known) => compareVersions(version, known.version) >= 0);
  return Math.max(FIRST_LEVEL, ...supported.map(({ level }) => level));
}

/** Returns the refusal of something that needs a higher level than the cluster has; null when the cluster has it. */
export function refuseBelowLevel(
  level: number,
  state: ClusterPart & { readonly nodes: ReadonlyMap<NodeId, NodeRecord> },
): Refusal | null {
  if (levelOf(state) >= level) return null;
  const old = [...state.nodes.values()].filter(({ version }) => levelOfVersion(version) < level);
  const members = old.map(({ id, version }) => `${id} (${version})`).join(', ');
  const reason =
    old.length === 0
      ? 'all members support it, but the cluster has not been upgraded yet: quorate cluster upgrade'
      : `these members are too old for it: ${members}`;
  return refuse(
    'needsUpgrade',
    `this needs cluster level ${level}, and the cluster has level ${levelOf(state)}; ${reason}`,
  );
}

/**
 * Checks that this program supports a level. A program that continued would leave out what it does not know.
 * @throws Rejection `wrongVersion`
 */
export function expectKnownLevel(level: number): void {
  if (level <= LATEST_LEVEL) return;
  throw new Rejection(
    'wrongVersion',
    `the cluster has level ${level}, and this program supports up to ${LATEST_LEVEL}: install the version of the other members`,
  );
}

/** Compares the numbers of two versions such as 0.2.0; what follows a hyphen is ignored. */
function compareVersions(a: string, b: string): number {
  const [left, right] = [a, b].map((version) => version.split('-')[0]?.split('.').map(Number) ?? []);
  for (let at = 0; at < 3; at += 1) {
    const difference = (left?.[at] ?? 0) - (right?.[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
