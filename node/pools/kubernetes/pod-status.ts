import { z } from 'zod';
import type { EngineMachine } from '../driver.ts';
import { lastError } from '../engine-output.ts';
import { WORKER_CONTAINER } from './worker-pod.ts';

const MESSAGE_LENGTH = 1000;
/** The reasons for which every Pod waits for a moment. */
const ORDINARY_WAITS = new Set(['ContainerCreating', 'PodInitializing']);
/** The reasons that the kubelet retries forever, although this Pod can never start. */
const ENDLESS_WAITS = new Set(['InvalidImageName', 'ErrImageNeverPull']);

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
type Status = Pod['status'];

/** Converts a Pod to a machine, with the reason why it waits or has ended. */
export function machineOf({ metadata, status }: Pod): EngineMachine {
  const message = reasonOf(status)?.trim().slice(0, MESSAGE_LENGTH);
  const state = metadata.deletionTimestamp ? 'stopping' : stateOf(status);
  const isRefused =
    state === 'pending' && containersOf(status).some((one) => ENDLESS_WAITS.has(one.state?.waiting?.reason ?? ''));
  return {
    id: metadata.uid,
    name: metadata.name,
    state,
    ...(message && { message }),
    ...(isRefused && { problem: 'refused' }),
  };
}

function stateOf(status: Status): EngineMachine['state'] {
  const { phase = 'Pending', containerStatuses } = status;
  if (phase === 'Succeeded' || phase === 'Failed') return 'ended';
  // An injected sidecar keeps the phase from changing after the worker has ended, so the machine counts as ended here.
  // Without a sidecar it is better to wait: the phase follows soon, and the reason of an eviction is published only
  // then.
  if (endedWorkerOf(status) && containerStatuses.some(({ state }) => !state?.terminated)) return 'ended';
  return phase === 'Pending' ? 'pending' : 'running';
}

function endedWorkerOf({ containerStatuses }: Status) {
  return containerStatuses.find(({ name, state }) => name === WORKER_CONTAINER && state?.terminated);
}

/**
 * Returns the containers that can explain the state of the Pod. Once the worker has ended, that is only the worker,
 * because sidecars are then killed.
 */
function containersOf(status: Status): Status['containerStatuses'] {
  const worker = endedWorkerOf(status);
  return worker ? [worker] : [...status.initContainerStatuses, ...status.containerStatuses];
}

function reasonOf(status: Status): string | undefined {
  if (status.reason) return sentence(status.reason, status.message);
  const condition = status.conditions.find(
    ({ type, status: value }) =>
      (type === 'PodScheduled' && value === 'False') || (type === 'DisruptionTarget' && value === 'True'),
  );
  if (condition) return sentence(condition.reason, condition.message);
  for (const { name, state } of containersOf(status)) {
    const { waiting, terminated } = state ?? {};
    if (waiting?.reason && !ORDINARY_WAITS.has(waiting.reason)) return sentence(waiting.reason, waiting.message);
    if (terminated && terminated.exitCode !== 0) {
      // The message is the end of the container's log. It is left out after a signal (exit code above 128), which the
      // log does not explain.
      const log = terminated.exitCode > 128 ? null : lastError(terminated.message ?? '');
      return sentence(`container ${name} exited with ${terminated.exitCode}`, terminated.reason, log);
    }
  }
  return undefined;
}

function sentence(...parts: readonly (string | null | undefined)[]): string {
  return parts.filter(Boolean).join(': ');
}
