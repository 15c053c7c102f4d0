import { type Feature, FEATURES, levelHas } from '../base/features.ts';
import { type Constraint, formatConstraint, LEVEL_LABEL } from '../resources/constraint.ts';
import { workerLevelFor } from './spec-level.ts';
import type { JobSpec } from './spec.ts';

/**
 * Returns the constraint that keeps a job off workers that would ignore some of its fields, or null if it needs none.
 * Members give the label only to workers of earlier versions, so other runners and the future machines of pools meet
 * the constraint.
 */
export function levelConstraint(spec: JobSpec): Constraint | null {
  const needed = workerLevelFor(spec);
  // Older fields get no constraint: members of earlier versions accept them too, and all members must derive the same
  // plan.
  return levelHas(needed, 'workerLevels') ? constraintForLevel(needed) : null;
}

/** Returns a constraint for a spec that keeps the job off workers without this feature. */
export function requireOfWorkers(feature: Feature): string {
  return formatConstraint(constraintForLevel(FEATURES[feature]));
}

function constraintForLevel(needed: number): Constraint {
  const values = Array.from({ length: needed - FEATURES.workers }, (_, at) => String(FEATURES.workers + at));
  return { label: LEVEL_LABEL, operator: 'notIn', values };
}

export function isLevelConstraint({ label, operator }: Constraint): boolean {
  return label === LEVEL_LABEL && operator === 'notIn';
}

/** Whether the runner is a worker that does not support this level. */
export function isWorkerBelow(
  level: number,
  { worker, labels }: { readonly worker?: object; readonly labels: Readonly<Record<string, string>> },
): boolean {
  return worker !== undefined && Number(labels[LEVEL_LABEL]) < level;
}
