import { jobOfPrincipal, jobPrincipalId } from '../../access/auth.ts';
import { FEATURES } from '../../base/features.ts';
import { canonicalJson } from '../../base/canonical-json.ts';
import { imagesOf, withImageNames } from '../../jobs/isolation.ts';
import type { Job, LiveJob } from '../../jobs/job.ts';
import { isWithinReusableJob, platformIn, resultKeyOf, systemAt, tainted } from '../../jobs/reusable-job.ts';
import { type ChildNeeds, TEST_JOB_LABEL } from '../../jobs/reuse.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { isWorkerBelow } from '../../jobs/worker-level.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type ClusterState, isLive } from '../tables/state.ts';

/**
 * The result of a job can depend on those of its children. It stays reusable only if they are the jobs of a test run, and
 * while its key also covers what they see. Any other descendant may run, but taints the job.
 */

/** How many distinct needs of children a job's record keeps. More taint the job. */
const KINDS_OF_CHILDREN = 8;

/** Returns the spec of a child in which the tags that its parent uses have the digests of the parent's key. */
export function withImagesOfParent(parent: Job, child: JobSpec): JobSpec {
  const pinned = resultKeyOf(parent)?.facts.images;
  if (pinned === undefined || imagesOf(child).length === 0) return child;
  const ofParent = imagesOf(parent.spec);
  return withImageNames(child, (name) => pinned[ofParent.indexOf(name)] ?? name);
}

/**
 * Taints the ancestors whose keys do not cover a job, and otherwise records its needs in its parent. Call this when the
 * job is submitted, is assigned and ends.
 */
export function accountForChild(changes: ChangeSet, child: Job): void {
  const parent = child.belowReusableJob ? parentOf(changes.state, child) : undefined;
  if (parent === undefined) return;
  const noted = coversChild(changes.state, parent, child) ? withNeedsOf(parent, child) : tainted(parent);
  if (noted !== parent) changes.putJob(parent, { ...noted, index: changes.now.index });
  taintWithAncestors(changes, parentOf(changes.state, parent));
}

function withNeedsOf(parent: Job, { spec: { constraints, resources, isolation, image, services } }: Job): Job {
  const { reuse } = parent;
  if (reuse?.kind !== 'miss' || reuse.isTainted) return parent;
  const needs: ChildNeeds = {
    ...(constraints && { constraints }),
    ...(resources && { resources }),
    ...(isolation && { isolation }),
    ...(image && { image }),
    ...(services && {
      services: services.map((one) => ({ image: one.image, ...(one.privileged && { privileged: true }) })),
    }),
  };
  const { children = [] } = reuse;
  if (children.some((known) => canonicalJson(known) === canonicalJson(needs))) return parent;
  return children.length < KINDS_OF_CHILDREN
    ? { ...parent, reuse: { ...reuse, children: [...children, needs] } }
    : tainted(parent);
}

/**
 * Taints a job that may use the result of a new one which its own token has not submitted, because that is its child, is
 * awaited by it, or is in one of its groups.
 */
export function accountForStranger(changes: ChangeSet, { plan, submittedBy }: Job): void {
  const { jobs, groups } = changes.state;
  const creator = plan.group === null ? null : jobOfPrincipal(groups.get(plan.group)?.createdBy ?? '');
  for (const id of [plan.parent, plan.awaitedBy ?? null, creator]) {
    const reader = id === null ? undefined : jobs.get(id);
    if (reader !== undefined && isWithinReusableJob(reader) && submittedBy !== jobPrincipalId(reader.id))
      taintWithAncestors(changes, reader);
  }
}

/** Taints a job and its unfinished ancestors, because they may have used its result. */
export function taintWithAncestors(changes: ChangeSet, job: Job | undefined): void {
  if (job === undefined) return;
  const marked = tainted(job);
  if (marked !== job) changes.putJob(job, { ...marked, index: changes.now.index });
  taintWithAncestors(changes, parentOf(changes.state, job));
}

function parentOf({ jobs }: ClusterState, { plan }: Job): Job | undefined {
  return plan.parent === null ? undefined : jobs.get(plan.parent);
}

function coversChild(state: ClusterState, parent: Job, child: Job): boolean {
  const { spec, plan } = child;
  if (spec.labels?.[TEST_JOB_LABEL] === undefined) return false;
  // The key has the rule for memory of the parent's queue.
  if (plan.queue !== parent.plan.queue || plan.project !== parent.plan.project) return false;
  // A child's own hit could be older than the parent allows.
  if (spec.reuse !== undefined) return false;
  // A hit checks and keeps only the images of the parent.
  const pinned = resultKeyOf(parent)?.facts.images ?? [];
  if (imagesOf(spec).some((name) => !pinned.includes(name))) return false;
  if (spec.helper !== undefined && parent.spec.reuse?.system === undefined) return false;
  if (spec.commandLine && !parent.spec.commandLine) return false;
  return !isLive(child) || (isLive(parent) && hasSystemOfParent(state, parent, child));
}

/** Whether all that a child sees of its machine is a part of the system under which its parent's result is stored. */
function hasSystemOfParent({ runners }: ClusterState, parent: LiveJob, child: LiveJob): boolean {
  const runner = runners.get(child.current.runner);
  // An older worker would not report that a service has failed.
  if (runner === undefined || isWorkerBelow(FEATURES['spec.reuse'], runner)) return false;
  const seen = systemAt(runner, { ...child.spec, reuse: { ...parent.spec.reuse } });
  const { system } = parent.current;
  return system !== undefined && (seen === system || seen === platformIn(system));
}
