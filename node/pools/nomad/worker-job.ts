import { z } from 'zod';
import type { NomadOptions } from '../../../src/pools/driver-settings.ts';
import type { VariableSources } from '../../../src/pools/job-variables.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { withWorkerReserve } from '../../../src/resources/worker-reserve.ts';

/** The key of the metadata that ties a dispatched job to its cluster, pool and machine. */
export const MACHINE_KEY = 'quorate-machine';

const MIB = 1024 * 1024;
const SCRIPT = 'worker.sh';
/** A worker needs up to 17 s for its jobs, its logs and leaving. By default, clients allow no more than 30 s. */
const KILL_TIMEOUT_NS = 30e9;
const KILL_TIMEOUT_MIN_NS = 20e9;
const PLATFORM_ATTRIBUTES = { os: '${attr.kernel.name}', arch: '${attr.cpu.arch}' };
/** Matches an interpolation that is not known to be harmless. Nomad can also insert tokens and secrets into a value. */
const UNKNOWN_INSERTION = /\$\{(?!(?:attr|meta|node)\.|NOMAD_(?:ALLOC|TASK)_DIR\})/;

/**
 * Builds the Nomad job of a pool's workers, which runs its payload as a script. Nomad plans no allocations for a
 * parameterized job, so a dry run uses the form `plain`.
 */
export function workerJob(
  id: string,
  machine: PoolSettings['machine'],
  options: NomadOptions,
  form: 'parameterized' | 'plain',
): object {
  const { image, taskDriver = image === undefined ? 'exec' : 'docker', mhzPerCpu, gpuDevice = 'nvidia/gpu' } = options;
  const total = withWorkerReserve(machine.total);
  const platform = Object.entries(PLATFORM_ATTRIBUTES).flatMap(([label, attribute]) =>
    label in machine.labels ? [{ attribute, operator: '=', value: machine.labels[label] }] : [],
  );
  const cpus = total.cpuMilli / 1000;
  const args = [`\${NOMAD_TASK_DIR}/${SCRIPT}`];
  const task = {
    Name: 'worker',
    Driver: taskDriver,
    Config: image === undefined ? { command: '/bin/sh', args } : { image, entrypoint: ['/bin/sh'], args, init: true },
    KillSignal: 'SIGTERM',
    KillTimeout: KILL_TIMEOUT_NS,
    Resources: {
      ...(mhzPerCpu === undefined ? { Cores: Math.ceil(cpus) } : { CPU: Math.ceil(cpus * mhzPerCpu) }),
      MemoryMB: Math.ceil(total.memoryBytes / MIB),
      ...(total.gpu > 0 && { Devices: [{ Name: gpuDevice, Count: Math.ceil(total.gpu) }] }),
    },
    ...(form === 'parameterized' && { DispatchPayload: { File: SCRIPT } }),
  };
  return {
    ID: id,
    Type: 'batch',
    Namespace: options.namespace,
    Region: options.region,
    Datacenters: options.datacenters ?? ['*'],
    NodePool: options.nodePool,
    Constraints: [...platform, ...(options.constraints ?? [])].map(({ attribute, operator = '=', value }) => ({
      LTarget: attribute,
      Operand: operator,
      RTarget: value,
    })),
    ...(form === 'parameterized' && { ParameterizedJob: { Payload: 'required', MetaRequired: [MACHINE_KEY] } }),
    TaskGroups: [
      {
        Name: 'worker',
        // The token of a machine admits one worker, so restarts are disabled: a second run could not join.
        RestartPolicy: { Attempts: 0, Mode: 'fail' },
        ReschedulePolicy: { Attempts: 0, Unlimited: false },
        ...(total.diskBytes > 0 && { EphemeralDisk: { SizeMB: Math.ceil(total.diskBytes / MIB) } }),
        Tasks: [task],
      },
    ],
  };
}

const names = z.array(z.string()).nullish();
const policy = z.object({ Attempts: z.number(), Unlimited: z.boolean().optional(), Mode: z.string().optional() });

export const registeredJob = z.object({
  Stop: z.boolean(),
  ParameterizedJob: z.object({ Payload: z.string(), MetaRequired: names, MetaOptional: names }).nullable(),
  TaskGroups: z.array(
    z.object({
      Count: z.number(),
      ReschedulePolicy: policy.nullish(),
      Tasks: z.array(
        z.object({
          DispatchPayload: z.object({ File: z.string() }).nullish(),
          RestartPolicy: policy.nullish(),
          KillSignal: z.string(),
          KillTimeout: z.number(),
          Config: z.object({ image: z.unknown().optional() }).nullish(),
          Env: z.record(z.string(), z.string()).nullish(),
          Templates: z.array(z.object({ Envvars: z.boolean(), EmbeddedTmpl: z.string() })).nullish(),
        }),
      ),
    }),
  ),
});

/**
 * Returns the sources of the variables in the user's own job. Templates usually render secrets, and override the
 * variables of `env`.
 */
export function variablesInJob({ TaskGroups }: z.output<typeof registeredJob>): VariableSources {
  const task = TaskGroups.flatMap(({ Tasks }) => Tasks).find(({ DispatchPayload }) => DispatchPayload?.File);
  const env = Object.entries(task?.Env ?? {});
  const templates = (task?.Templates ?? []).filter(({ Envvars }) => Envvars);
  const rendered = templates.flatMap(({ EmbeddedTmpl }) => EmbeddedTmpl.match(/\b\w+(?= *=)/g) ?? []);
  return {
    plain: env.map(([name]) => name),
    secret: [...rendered, ...env.flatMap(([name, value]) => (UNKNOWN_INSERTION.test(value) ? [name] : []))],
    others: task?.Config?.image === undefined || templates.length > 0 ? 'unknown' : 'image',
  };
}

/** Returns what the user's own job lacks for running one worker and ending it as planned. */
export function missingInJob({ Stop, ParameterizedJob, TaskGroups }: z.output<typeof registeredJob>): string[] {
  if (ParameterizedJob === null) return ['a parameterized block'];
  const { Payload, MetaRequired, MetaOptional } = ParameterizedJob;
  const [first, ...others] = TaskGroups.flatMap((group) =>
    group.Tasks.filter((task) => (task.DispatchPayload?.File ?? '') !== '').map((task) => ({ group, task })),
  );
  if (first === undefined || others.length > 0) return ['exactly one task with dispatch_payload'];
  const { group, task } = first;
  const needs = {
    'to be started again': !Stop,
    'payload = "required"': Payload !== 'forbidden',
    [`meta_required = ["${MACHINE_KEY}"]`]:
      [...(MetaRequired ?? []), ...(MetaOptional ?? [])].includes(MACHINE_KEY) &&
      (MetaRequired ?? []).every((key) => key === MACHINE_KEY),
    'count = 1': group.Count === 1,
    'restart { attempts = 0, mode = "fail" }': task.RestartPolicy?.Attempts === 0 && task.RestartPolicy.Mode === 'fail',
    'reschedule { attempts = 0 }': group.ReschedulePolicy?.Attempts === 0 && group.ReschedulePolicy.Unlimited !== true,
    'kill_signal = "SIGTERM"': ['', 'SIGTERM', 'SIGINT'].includes(task.KillSignal),
    'kill_timeout = "30s"': task.KillTimeout >= KILL_TIMEOUT_MIN_NS,
  };
  return Object.entries(needs).flatMap(([need, isMet]) => (isMet ? [] : [need]));
}
