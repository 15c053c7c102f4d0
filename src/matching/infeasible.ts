import { ISOLATIONS, isolationLabel } from '../jobs/isolation.ts';
import { formatConstraint, matches } from '../resources/constraint.ts';
import { demandsOf } from './demands.ts';
import { boundsOf, type Capacity, couldHold, isOpenTo, type Wanted } from './feasibility.ts';
import { EXECUTOR_LABEL } from './hosted-runner.ts';
import { servesProject } from './worker.ts';

/** The reason why no known runner could run a job, even an idle one. */
export interface Infeasible {
  readonly message: string;
  /** The field of the spec; null if several fields cause it together. */
  readonly field: string | null;
}

/** @returns null if some runner could run the job */
export function whyInfeasible(known: Iterable<Capacity>, wanted: Wanted): Infeasible | null {
  const ofAnyProject = [...known];
  if (ofAnyProject.some((runner) => couldHold(runner, wanted))) return null;
  const { project } = wanted;
  const all = ofAnyProject.filter((runner) => project === undefined || servesProject(runner, project));
  if (all.length === 0 && ofAnyProject.length > 0) {
    return { message: `each of the ${ofAnyProject.length} runners is a worker for other projects`, field: 'project' };
  }
  const runners = all.filter((runner) => isOpenTo(runner, wanted));
  if (runners.length === 0 && all.length > 0) {
    const message = `each of the ${all.length} runners runs only jobs with a constraint on "${EXECUTOR_LABEL}"`;
    return { message, field: 'constraints' };
  }
  const none = `none of the ${runners.length} runners${all.length < ofAnyProject.length ? ' for this project' : ''}`;
  for (const [i, constraint] of wanted.constraints.entries()) {
    if (runners.some(({ labels }) => matches(constraint, labels))) continue;
    const isolation = ISOLATIONS.find((offered) => isolationLabel(offered) === constraint.label);
    if (isolation !== undefined) {
      const field = isolation === 'image' ? 'image' : 'isolation';
      return { message: `${none} offers the isolation "${isolation}"`, field };
    }
    return { message: `${none} meets ${formatConstraint(constraint)}`, field: `constraints[${i}]` };
  }
  for (const { field, wanted: amount, of, perUnit } of demandsOf(wanted)) {
    const most = Math.max(0, ...runners.map((runner) => of(boundsOf(runner))));
    if (amount <= most) continue;
    return {
      message: `${none} has enough: the job requests ${amount / perUnit}, and the largest has ${most / perUnit}`,
      field,
    };
  }
  return { message: `${none} meets all requirements of the job together`, field: null };
}
