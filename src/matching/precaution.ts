import type { Precaution } from '../jobs/plan.ts';
import type { WorkerRunner } from './worker.ts';

/** The jobs at a worker, as far as precautions concern them. */
export interface Neighbours {
  /** The number of attempts of each project that has any. */
  readonly projects: Map<string, number>;
  /** The attempts with the precaution `apart`. */
  suspects: number;
}

interface Cautious {
  /** Absent: it is not compared. */
  readonly project?: string;
  readonly precaution?: Precaution | undefined;
}

interface Occupied {
  readonly record: { readonly worker?: WorkerRunner };
  readonly neighbours?: Neighbours | undefined;
}

export function isSuspect({ precaution }: Cautious): boolean {
  return precaution?.kind === 'apart';
}

/**
 * Whether a job and those at a runner may run together, if any is a suspect. That applies only to the machines of pools,
 * because only a pool can provide another.
 */
export function meetsPrecautions({ record, neighbours }: Occupied, job: Cautious): boolean {
  const { project } = job;
  if (record.worker?.machine === undefined || neighbours === undefined) return true;
  const { projects, suspects } = neighbours;
  if (suspects === 0 && !isSuspect(job)) return true;
  if (suspects > 0 && isSuspect(job)) return false;
  return project === undefined || projects.keys().every((other) => other === project);
}

export function countNeighbour(neighbours: Neighbours, job: Cautious & { readonly project: string }, by: 1 | -1): void {
  const attempts = (neighbours.projects.get(job.project) ?? 0) + by;
  if (attempts === 0) neighbours.projects.delete(job.project);
  else neighbours.projects.set(job.project, attempts);
  if (isSuspect(job)) neighbours.suspects += by;
}
