import { assert } from '../base/errors.ts';
import type { Precaution } from '../jobs/plan.ts';
import type { WorkerRunner } from './worker.ts';

/** Counts of the attempts at a worker, with which the precaution `apart` is checked. See `Precaution`. */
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

/** Whether the job is a suspect: an earlier attempt may have crashed its machine, so it has the precaution `apart`. */
export function isSuspect({ precaution }: Cautious): boolean {
  return precaution?.kind === 'apart';
}

/**
 * Whether a job may share a runner with the jobs that are there. A suspect (see `isSuspect`) shares a machine with no
 * other suspect and no other project. This applies only on the machines of pools, because only a pool can provide
 * another machine.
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
