import { createHash } from 'node:crypto';
import { isObject } from '../../../src/base/checks.ts';
import type { KubernetesOptions } from '../../../src/pools/driver-settings.ts';
import { formatSources, SOURCES_VARIABLE, type VariableSources } from '../../../src/pools/job-variables.ts';
import { FAIL_IF_INTERRUPTED_VARIABLE } from '../../../src/pools/machine.ts';
import { PLATFORM_LABELS, platformName } from '../../../src/resources/constraint.ts';
import { DISK_LIMIT_VARIABLE, withWorkerReserve } from '../../../src/resources/worker-reserve.ts';
import type { DriverContext, MachineRequest } from '../driver.ts';

type Context = Pick<DriverContext<KubernetesOptions, unknown>, 'clusterId' | 'pool' | 'settings' | 'options'>;
type Named = Readonly<Record<string, unknown>> & { readonly name: string };

export const WORKER_CONTAINER = 'worker';
const DISK = 'ephemeral-storage';
const PLAIN_SOURCES = ['configMapKeyRef', 'fieldRef', 'resourceFieldRef'];
const DATA_VOLUME = 'quorate-data';
const DATA_FOLDER = '/var/lib/quorate-worker';
const CA_FOLDER = '/etc/quorate-worker';
const CA_ANNOTATION = 'quorate/ca';
/** The id of the user in the worker's image. */
const USER_ID = 10_001;
/** A worker needs this long to end its jobs and send their logs. */
const GRACE_SECONDS = 90;

/**
 * Keeps Karpenter from evicting the Pod. The Cluster Autoscaler needs no annotation, because it does not evict Pods
 * without a controller.
 */
const DO_NOT_DISRUPT = { 'karpenter.sh/do-not-disrupt': 'true' };
/** What the Pod Security Standard `restricted` requires. */
const POD_SECURITY = {
  runAsNonRoot: true,
  runAsUser: USER_ID,
  runAsGroup: USER_ID,
  seccompProfile: { type: 'RuntimeDefault' },
};
const CONTAINER_SECURITY = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };

/** Returns the labels by which the Pods of a pool are found. */
export function labelsOf({ clusterId, pool }: Context): Record<string, string> {
  return { 'quorate/cluster': labelValue(clusterId), 'quorate/pool': labelValue(pool) };
}

/**
 * Builds the Pod of a machine. The pool's template overrides the defaults, but not what identifies the Pod and its
 * worker.
 */
export function workerPod(context: Context, request: MachineRequest): object {
  const { metadata, spec = {} } = context.options.template ?? {};
  const { machine, lifetimeMs, startTimeoutMs } = context.settings;
  const platform = Object.entries(machine.labels)
    .filter(([label]) => PLATFORM_LABELS.includes(label))
    .map(([label, value]) => [`kubernetes.io/${label}`, platformName(label, value)] as const);
  const caFile = { path: 'ca.pem', fieldRef: { fieldPath: `metadata.annotations['${CA_ANNOTATION}']` } };
  const volumes = [
    { name: DATA_VOLUME, emptyDir: {} },
    ...(request.ca === undefined ? [] : [{ name: 'quorate-ca', downwardAPI: { items: [caFile] } }]),
  ];
  const defaults = {
    nodeSelector: Object.fromEntries(platform),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: GRACE_SECONDS,
    securityContext: POD_SECURITY,
    // The worker ends by itself before this deadline, unless it hangs.
    ...(lifetimeMs !== undefined && { activeDeadlineSeconds: Math.ceil((lifetimeMs + startTimeoutMs) / 1000) }),
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: request.name,
      labels: { 'app.kubernetes.io/name': 'quorate-worker', ...metadata?.labels, ...labelsOf(context) },
      annotations: { ...DO_NOT_DISRUPT, ...metadata?.annotations, ...(request.ca && { [CA_ANNOTATION]: request.ca }) },
    },
    spec: {
      ...merge(defaults, spec),
      restartPolicy: 'Never',
      containers: [workerContainer(context, request)],
      volumes: joinByName(volumes, spec.volumes),
    },
  };
}

function workerContainer(context: Context, request: MachineRequest): object {
  const { options } = context;
  const given = options.template?.spec?.containers?.[0];
  const size = sizeOf(context);
  const defaults = {
    name: WORKER_CONTAINER,
    image: options.image,
    resources: { requests: size, limits: size },
    securityContext: CONTAINER_SECURITY,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
  const mounts = [
    { name: DATA_VOLUME, mountPath: DATA_FOLDER },
    ...(request.ca === undefined ? [] : [{ name: 'quorate-ca', mountPath: CA_FOLDER, readOnly: true }]),
  ];
  const ca = request.ca === undefined ? [] : ['--ca', `${CA_FOLDER}/ca.pem`];
  // The kubelet replaces $(NAME) in arguments, and $$ by $, so each $ is doubled.
  const literal = request.workerArguments.map((argument) => argument.split('$').join('$$'));
  const merged = merge(defaults, given ?? {});
  const env = joinByName(diskLimitOf(context, limitOf(merged, DISK)), given?.env);
  const others = given?.['envFrom'] ? 'unknown' : 'image';
  return {
    ...merged,
    args: ['worker', ...literal, '--data', `${DATA_FOLDER}/data`, ...ca, ...(given?.args ?? [])],
    env: joinByName(env, [
      { name: 'QUORATE_TOKEN', value: request.token },
      // The kubelet drops the reason of an eviction if the container exits with 0, so an interrupted worker must fail.
      { name: FAIL_IF_INTERRUPTED_VARIABLE, value: 'true' },
      { name: SOURCES_VARIABLE, value: formatSources({ ...sourcesOf(given?.env ?? []), others }) },
    ]),
    volumeMounts: [...mounts, ...(given?.volumeMounts ?? [])],
  };
}

function sizeOf({ options, settings }: Context): Record<string, string> {
  const { total } = settings.machine;
  const given = options.template?.spec?.containers?.[0];
  // Memory and disk get no reserve for the worker if the template limits them, because Kubernetes refuses a request
  // above the limit.
  const amountsFor = (resource: string) => (limitOf(given, resource) ? total : withWorkerReserve(total));
  return {
    cpu: `${total.cpuMilli}m`,
    ...(total.memoryBytes > 0 && { memory: String(amountsFor('memory').memoryBytes) }),
    ...(total.diskBytes > 0 && { [DISK]: String(amountsFor(DISK).diskBytes) }),
    ...(total.gpu > 0 && { [options.gpuResource ?? 'nvidia.com/gpu']: String(total.gpu) }),
  };
}

function limitOf(container: unknown, resource: string): unknown {
  return ['resources', 'limits', resource].reduce((part, key) => (isObject(part) ? part[key] : undefined), container);
}

/**
 * Returns the variable that holds the disk use at which the worker's Pod is evicted. The worker cannot measure that,
 * because an emptyDir shows the free space of its node.
 */
function diskLimitOf({ options }: Context, limit: unknown): readonly Named[] {
  const volume = options.template?.spec?.volumes?.find(({ name }) => name === DATA_VOLUME);
  if (!limit || (volume && !volume['emptyDir'])) return [];
  if (typeof limit === 'string' && /^\d+$/.test(limit)) return [{ name: DISK_LIMIT_VARIABLE, value: limit }];
  // The kubelet converts any other quantity to bytes.
  return [{ name: DISK_LIMIT_VARIABLE, valueFrom: { resourceFieldRef: { resource: `limits.${DISK}` } } }];
}

/**
 * Divides a container's variables into plain and secret ones. A value can include earlier variables as $(NAME), and is
 * plain only if they are.
 */
function sourcesOf(env: readonly Named[]): VariableSources {
  const plain: string[] = [];
  const secret: string[] = [];
  for (const { name, value, valueFrom } of env) {
    const isPlain = isObject(valueFrom)
      ? Object.keys(valueFrom).every((source) => PLAIN_SOURCES.includes(source))
      : [...String(value).matchAll(/\$\(([^()]*)\)/g)].every(
          ([, used = '']) => plain.includes(used) && !secret.includes(used),
        );
    (isPlain ? plain : secret).push(name);
  }
  return { plain, secret };
}

/** Applies a JSON merge patch (RFC 7386): objects are merged, other values are replaced, and null removes a field. */
function merge(base: object, patch: object): Record<string, unknown> {
  const merged = new Map<string, unknown>(Object.entries(base));
  for (const [key, value] of Object.entries(patch)) {
    const previous = merged.get(key);
    if (value === null) merged.delete(key);
    else merged.set(key, isObject(previous) && isObject(value) ? merge(previous, value) : value);
  }
  return Object.fromEntries(merged);
}

function joinByName(first: readonly Named[], winning: readonly Named[] = []): Named[] {
  return [...first.filter(({ name }) => !winning.some((other) => other.name === name)), ...winning];
}

function labelValue(name: string): string {
  if (/^[a-z0-9](?:[\w.-]{0,61}[a-z0-9])?$/i.test(name)) return name;
  return createHash('sha256').update(name).digest('hex').slice(0, 32);
}
