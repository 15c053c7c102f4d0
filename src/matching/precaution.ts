import { assert } from '../base/errors.ts';
import type { Precaution } from '../jobs/plan.ts';
import type { WorkerRunner } from './worker.ts';

/** The jobs at a worker, as far as precautions concern them. */
export interface Neighbours {
  /** The number of attempts of each project that has any. */
  readonly projects: Map<string, number>;
  /** The number of attempts with the precaution `apart`. */
  suspects: number;
}

interface Cautious {
  /** If absent, the job's project is not compared with those of its neighbours. */
  readonly project?: string;
  readonly precaution?: Precaution | undefined;
}

interface Occupied {
  readonly record: { readonly worker?: WorkerRunner };
  readonly neighbours?: Neighbours | undefined;
}

/** Whether the job is suspected of having ended a machine. */
export function isSuspect({ precaution }: Cautious): boolean {
  return precaution?.kind === 'apart';
}

/**
 * Whether a job may run beside the jobs at a runner, given that any of them may be a suspect. Precautions apply only on
 * the machines of pools, because only a pool can provide another machine.
 */
export function meetsPrecautions({ record, neighbours }: Occupied, job: Cautious): boolean {
  const { project } = job;
  if (record.worker?.machine === undefined || neighbours === undefined) return true;
  const { projects, suspects } = neighbours;
  if (suspects === 0 && !isSuspect(job)) return true;
  if (suspects > 0 && isSuspect(job)) return false;
  return project === undefined || projects.keys().every((other) => other === project);
}

/** Counts an attempt that begins (1) or ends (-1) at a worker. */
export function countNeighbour(neighbours: Neighbours, job: Cautious & { readonly project: string }, by: 1 | -1): void {
  const attempts = (neighbours.projects.get(job.project) ?? 0) + by;
  assert(attempts >= 0, 'an attempt that leaves a worker was counted there');
  if (attempts === 0) neighbours.projects.delete(job.project);
  else neighbours.projects.set(job.project, attempts);
  if (isSuspect(job)) neighbours.suspects += by;
  assert(neighbours.suspects >= 0, 'a suspect that leaves a worker was counted there');
}
