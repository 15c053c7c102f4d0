// These are the messages with which a worker gets its jobs and reports on them. All calls but `probe` go to the member.
import { z } from 'zod';
import { isId } from '../../../src/base/checks.ts';
import { jobReference, labelValue, shortText } from '../../../src/base/fields.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { AttemptEnd, Job, LiveJob } from '../../../src/jobs/job.ts';
import type { QueueSettings } from '../../../src/jobs/queue-settings.ts';
import type { Resources } from '../../../src/resources/resources.ts';
import { isAttemptEnd } from '../../../src/state/index.ts';
import { count, defineCall, defineNotification, noFields } from '../../platform/messages/declarations.ts';
import type { ReportResult, RevealedSecret } from '../control/control.ts';

/** A member serves the versions from `oldest` on. New calls and fields need no new version. */
export const PROTOCOL_VERSIONS = { oldest: 1, current: 1 } as const;
/** The most items in one report. */
export const REPORTS_MAX = 256;
/** The largest amount in a report. It is small enough that sums of many amounts are still exact. */
const AMOUNT_MAX = 2 ** 46;
const DIGEST = /^(sha256|blake3):[0-9a-f]{64}$/;

/**
 * Returns a schema for a value from a member. A worker trusts its members, so what they send is not checked in depth.
 */
const fromMember = <Value>() => z.custom<Value>((value) => typeof value === 'object' && value !== null);

const time = z.number().nonnegative();
const job = jobReference as z.ZodType<JobId>;
const incarnation = z.string().refine(isId, 'must be an id') as unknown as z.ZodType<Incarnation>;
const attemptKey = { job, attempt: z.int().positive() };
const results = z.array(fromMember<ReportResult>()).readonly();
const listOf = <Item>(item: z.ZodType<Item>) => z.array(item).max(REPORTS_MAX).readonly();
const namesTo = <Value>(value: z.ZodType<Value>) =>
  z
    .record(shortText, value)
    .refine((all) => Object.keys(all).length <= 2 * LIMITS.labels, 'has too many entries')
    .readonly();

/** A member's answer to `hello`. */
export interface MemberWelcome {
  readonly protocol: number;
  readonly member: NodeId;
  /** How long jobs may go on after a renewal was sent. */
  readonly leaseMs: number;
  /** The member's clock. The member converts the times in reports, so the worker sends those of its own clock. */
  readonly now: number;
}

/**
 * The first call of a session. `index` is the highest log index that the worker has seen, or 0. All assignments arrive
 * before the answer, and are not older than that index.
 */
export const hello = defineCall(
  'hello',
  z.object({ protocol: count, version: shortText, index: count, now: time }),
  fromMember<MemberWelcome>(),
);

/** A job of this worker, with what the synchronous methods of `Control` need. */
export interface AssignedJob {
  readonly job: LiveJob;
  /** QUORATE_TOKEN of the current attempt. */
  readonly token: string;
  /** The secrets of the job's spec and those for the registries of its images, by their name in the job's project. */
  readonly secrets: Readonly<Record<string, RevealedSecret>>;
  readonly memoryRule: NonNullable<QueueSettings['memory']>;
  readonly extras: { readonly traceparent?: string };
}

export type AssignmentChange =
  /** A job is new here, or has changed. */
  | ({ readonly kind: 'assigned' } & AssignedJob)
  /** The job no longer has an attempt here. `job` is its state right after the attempt ended or was handed back. */
  | { readonly kind: 'gone'; readonly job: Job };

export interface AssignmentUpdate {
  /** `whole`: the changes are all jobs of this worker, and replace those that it knows. */
  readonly scope: 'whole' | 'changes';
  /** The log index up to which this update is complete. */
  readonly index: number;
  /**
   * The changes in the order in which they happened. The successor of a job is the one whose `takesOverFrom` names it.
   */
  readonly changes: readonly AssignmentChange[];
  readonly level: number;
  readonly pauseReason: string | null;
  /** Whether the runner is being drained. */
  readonly draining: boolean;
  /**
   * How many more jobs the runner may get before it drains by itself. Absent if it has no limit, or if the cluster's
   * level is below 4.
   */
  readonly jobsLeft?: number;
}

/** Notifies a worker of its jobs. The changes that a call has caused arrive before its answer. */
export const assignments = defineNotification('assignments', fromMember<AssignmentUpdate>());

const amount = count.max(AMOUNT_MAX);
const resources: z.ZodType<Resources> = z.object({
  cpuMilli: amount,
  memoryBytes: amount,
  gpu: amount,
  diskBytes: count,
  custom: namesTo(amount),
});

export const register = defineCall(
  'register',
  z.object({
    incarnation,
    total: resources,
    labels: namesTo(labelValue),
    ended: z.array(job).max(LIMITS.runnerAttempts).readonly(),
    /** The time until the machine ends. `maxJobs` is the number of attempts after which the worker ends. */
    remainingMs: count.optional(),
    maxJobs: z.int().positive().optional(),
    /** The lease duration that the worker uses. It comes from the worker's first member, whose setting may differ. */
    leaseMs: count.optional(),
  }),
  fromMember<ReportResult>(),
);

export const started = defineCall('started', listOf(z.object({ ...attemptKey, incarnation, at: time })), results);

/**
 * The end of an attempt. It must pass the state's own check, because an invalid command would fail the reports of other
 * workers too.
 */
const attemptEnd = z
  .custom<AttemptEnd>((value) => isAttemptEnd(value), { message: 'is not the end of an attempt', abort: true })
  .refine(({ outputs }) => outputs === undefined || DIGEST.test(outputs.rootDigest), 'has outputs without a digest')
  .refine(({ outputs, logBytes = 0 }) => logBytes + (outputs?.bytes ?? 0) <= AMOUNT_MAX, 'has an impossible size');

/** A member's proof that it has stored the outputs. */
const seal = shortText.optional();

export const ended = defineCall(
  'ended',
  z.object({
    ends: listOf(
      z.object({ ...attemptKey, incarnation, startedAt: time.nullable(), endedAt: time, end: attemptEnd, seal }),
    ),
    ahead: z.enum(['some', 'none']),
  }),
  results,
);

/** Returns jobs that have not started to the queue. `index` is the job's `index` as the worker knows it. */
export const handBack = defineCall('handBack', listOf(z.object({ job, index: count })), noFields);

export const renew = defineCall('renew', z.object({ incarnation }), z.enum(['renewed', 'unknown', 'unreachable']));

/** Waits until the assignments include every decision from before the call. */
export const catchUp = defineCall('catchUp', noFields, noFields);

/** A member's check that the worker is still running, which any answer proves. */
export const probe = defineCall('probe', noFields, noFields);

/** Asks the cluster to assign no further jobs to this runner process. */
export const stop = defineCall('stop', z.object({ incarnation }), noFields);

/**
 * Queues the worker's remaining jobs again, and removes its record and credential. The session ends after the answer.
 */
export const leave = defineCall('leave', noFields, noFields);
