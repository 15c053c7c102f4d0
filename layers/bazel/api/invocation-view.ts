import { z } from 'zod';
import { jobOfPrincipal } from '../../../src/access/auth.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import {
  BUILD_RESULT_KINDS,
  BUILD_RESULT_STATES,
  type Invocation,
  INVOCATION_STATES,
  invocationStart,
  invocationState,
} from '../rules/invocation.ts';
import { time } from '../../../src/api/fields/fields.ts';
import type { Wire } from '../../../src/api/fields/wire.ts';

export const invocationView = z
  .object({
    id: z.string(),
    project: z.string(),
    owner: z.string(),
    job: z.string().nullable().describe('The id of the job whose token reported the build, or null if no job did.'),
    state: z
      .enum(INVOCATION_STATES)
      .describe('The state of the build. `ended` means that the tool exited without reporting a result.'),
    command: z.string().nullable(),
    user: z.string().nullable(),
    tool: z.string().nullable(),
    startedAt: time,
    changedAt: time.describe('When the last event of the build arrived.'),
    finishedAt: time.nullable(),
    durationMs: z.number().nullable(),
    exitCode: z.int().nullable(),
    actions: z.int().nullable(),
    cacheHits: z.int().nullable(),
    events: z
      .object({
        count: z.int(),
        bytes: z.int(),
        blobs: z.array(z.object({ hash: z.string(), size: z.int() })),
        lost: z
          .literal(true)
          .optional()
          .describe('Present if the cluster was restored from a backup that lacked the events.'),
      })
      .describe(
        'The number of events, their stored size, and the blobs that contain them, in order. Only administrators see the blobs of a build that began before level 3 of the cluster.',
      ),
  })
  .meta({ id: 'Invocation' });
/** A build, or another run of a build tool. A field is null if the tool has not reported its value. */
export type InvocationView = Wire<typeof invocationView>;

export const buildResultView = z
  .object({
    kind: z
      .enum(BUILD_RESULT_KINDS)
      .describe(
        'The kind of result. Bazel usually reports an `action` only if it fails. `output` is what Bazel printed.',
      ),
    label: z.string().optional().describe('The label of the target, or a target pattern. Absent for `output`.'),
    state: z
      .enum(BUILD_RESULT_STATES)
      .optional()
      .describe('The state of the target, test or action. Absent for `output`.'),
    text: z
      .string()
      .optional()
      .describe('The reason for the state of the result, or the lines of the output that cannot contain credentials.'),
    durationMs: z.number().optional().describe('The total duration of all runs of a test, in milliseconds.'),
    runs: z.int().optional().describe('The number of runs of a test, including its shards and attempts.'),
    cachedRuns: z.int().optional(),
  })
  .meta({ id: 'BuildResult' });
/** What one event of a build says about a target, a test or an action. */
export type BuildResultView = Wire<typeof buildResultView>;

export function toInvocationView(invocation: Invocation): InvocationView {
  const { id, project, owner, command, user, tool, finishedAt, exitCode, actions, cacheHits, events } = invocation;
  const startedAt = invocationStart(invocation);
  return {
    id,
    project,
    owner,
    job: jobOfPrincipal(owner),
    state: invocationState(invocation),
    command: command ?? null,
    user: user ?? null,
    tool: tool ?? null,
    startedAt: new Date(startedAt).toISOString(),
    changedAt: new Date(invocation.changedAt).toISOString(),
    finishedAt: finishedAt === undefined ? null : new Date(finishedAt).toISOString(),
    durationMs: finishedAt === undefined ? null : Math.max(0, finishedAt - startedAt),
    exitCode: exitCode ?? null,
    actions: actions ?? null,
    // Versions before 0.3.0 also counted up-to-date actions as cache hits, so the hits are capped at `actions`.
    cacheHits: cacheHits === undefined ? null : Math.min(cacheHits, actions ?? cacheHits),
    events: {
      count: events.last,
      bytes: events.packs.reduce((sum, { bytes }) => sum + bytes, 0),
      blobs: events.packs.map(({ blob, bytes }) => ({ hash: parseName(blob).hash, size: bytes })),
      ...(events.lost && { lost: true }),
    },
  };
}
