import { z } from 'zod';
import type { EngineMachine } from '../driver.ts';

const MESSAGE_LENGTH = 1000;
/** Every Pod waits for these reasons for a moment. */
const ORDINARY_WAITS = new Set(['ContainerCreating', 'PodInitializing']);

const explained = z.object({ reason: z.string().nullish(), message: z.string().nullish() });
const containers = z
  .array(
    z.object({
      name: z.string(),
      state: z
        .object({ waiting: explained.optional(), terminated: explained.extend({ exitCode: z.number() }).optional() })
        .optional(),
    }),
  )
  .default([]);

export const pod = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    labels: z.record(z.string(), z.string()).nullish(),
    deletionTimestamp: z.string().nullish(),
  }),
  status: explained
    .extend({
      phase: z.string().optional(),
      conditions: z.array(explained.extend({ type: z.string(), status: z.string() })).default([]),
      initContainerStatuses: containers,
      containerStatuses: containers,
    })
    .prefault({}),
});

type Pod = z.output<typeof pod>;

export function machineOf({ metadata, status }: Pod): EngineMachine {
  const message = reasonOf(status)?.slice(0, MESSAGE_LENGTH);
  const state = metadata.deletionTimestamp ? 'stopping' : stateOf(status.phase);
  return { id: metadata.uid, name: metadata.name, state, ...(message && { message }) };
}

function stateOf(phase = 'Pending'): EngineMachine['state'] {
  if (phase === 'Pending') return 'pending';
  return phase === 'Succeeded' || phase === 'Failed' ? 'ended' : 'running';
}

function reasonOf(status: Pod['status']): string | undefined {
  if (status.reason) return sentence(status.reason, status.message);
  const condition = status.conditions.find(
    ({ type, status: value }) =>
      (type === 'PodScheduled' && value === 'False') || (type === 'DisruptionTarget' && value === 'True'),
  );
  if (condition) return sentence(condition.reason, condition.message);
  for (const { name, state } of [...status.initContainerStatuses, ...status.containerStatuses]) {
    const { waiting, terminated } = state ?? {};
    if (waiting?.reason && !ORDINARY_WAITS.has(waiting.reason)) return sentence(waiting.reason, waiting.message);
    if (terminated && terminated.exitCode !== 0) {
      // The message is the end of the container's log, whose last lines matter most.
      const log = terminated.message?.trim().slice(-MESSAGE_LENGTH / 2);
      return sentence(`container ${name} exited with ${terminated.exitCode}`, terminated.reason, log);
    }
  }
  return undefined;
}

function sentence(...parts: readonly (string | null | undefined)[]): string {
  return parts.filter(Boolean).join(': ');
}
