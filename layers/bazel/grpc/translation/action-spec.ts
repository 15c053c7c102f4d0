import { checkInput } from '../../../../src/base/check-input.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import { type Digest, formatName, isEmptyBlob } from '../../../../src/content/cas/digest.ts';
import { ACTION_LABEL, BUILD_LABEL } from '../../../../src/jobs/action-labels.ts';
import { DECLARED_SIZE_LABEL } from '../../../../src/jobs/more-memory.ts';
import { largeSpecSchema } from '../../../../src/jobs/check-spec.ts';
import { expectIsolationFits } from '../../../../src/jobs/isolation.ts';
import { DEFAULT_PRIORITY } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { requireOfWorkers } from '../../../../src/jobs/worker-level.ts';
import type {
  Action,
  Command,
  RequestMetadata,
} from '../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { isEstimate, withEstimates } from './estimates.ts';
import { type Property, specOfPlatform, withoutNetworkLabel } from './platform.ts';

export interface ActionRequest {
  readonly action: Action;
  readonly command: Command;
  /** The program and its arguments, as the job runs them. */
  readonly args: readonly string[];
  readonly actionDigest: Digest;
  readonly inputRoot: Digest;
  /** The instance name, which is the project. It is empty for the project `default`. */
  readonly instance: string;
  /** The priority as the API defines it: 0 is normal, and lower values are more urgent. */
  readonly priority: number;
  readonly metadata: RequestMetadata | null;
}

/**
 * The maximum size in bytes of an action's job spec in JSON. It is twice what Linux usually allows for the arguments
 * and variables of a process, and half of the largest message that a runner accepts.
 */
const ACTION_BYTES = 4 * 1024 * 1024;

export interface ActionOptions {
  /** Names of platform properties that only separate cache entries and do not describe machines. */
  readonly cacheProperties: readonly string[];
  /** Whether BuildBuddy's properties set the size and the pool. Otherwise they are labels like any others. */
  readonly usesEstimates?: boolean;
}

/**
 * Translates an action to a job.
 * @throws Rejection `invalidRequest` for an action that cannot be expressed as a job, `tooLarge`
 */
export function specOfAction(request: ActionRequest, options: ActionOptions): JobSpec {
  return specWithProperties(request, options, propertiesOf(request, options));
}

/**
 * Returns the job for an action if no runner can run that of `specOfAction`, or null if there is no other.
 * @throws as `specOfAction`
 */
export function secondSpecOfAction(request: ActionRequest, options: ActionOptions): JobSpec | null {
  const properties = withoutNetworkLabel(propertiesOf(request, options));
  return properties === null ? null : specWithProperties(request, options, properties);
}

/** Returns whether an action has properties whose meaning depends on `ActionOptions.usesEstimates`. */
export function hasEstimates(request: Pick<ActionRequest, 'action' | 'command'>): boolean {
  return writtenProperties(request).some(isEstimate);
}

function writtenProperties({ action, command }: Pick<ActionRequest, 'action' | 'command'>): readonly Property[] {
  return (action.platform ?? command.platform)?.properties ?? [];
}

function propertiesOf(request: ActionRequest, { cacheProperties, usesEstimates }: ActionOptions): readonly Property[] {
  const written = writtenProperties(request);
  return (usesEstimates ? withEstimates(written) : written).filter(({ name }) => !cacheProperties.includes(name));
}

function specWithProperties(request: ActionRequest, options: ActionOptions, properties: readonly Property[]): JobSpec {
  const { action, command, args, inputRoot, instance } = request;
  const workdir = joinInInputRoot('', command.workingDirectory);
  const timeoutMs = timeoutOf(action);
  const ofPlatform = specOfPlatform(properties);
  const hasEstimatedMemory = options.usesEstimates === true && ofPlatform.resources?.memory !== undefined;
  return checkSpec({
    command: args,
    name: nameOf(request),
    ...(instance === '' ? {} : { project: instance }),
    labels: { ...labelsOf(request), ...(hasEstimatedMemory && { [DECLARED_SIZE_LABEL]: 'true' }) },
    // The job gets only the action's variables, because others might influence outputs that are cached and shared.
    baseEnv: 'none',
    env: Object.fromEntries(command.environmentVariables.map(({ name, value }) => [name, value])),
    ...(workdir === '.' ? {} : { workdir }),
    ...inputsOf(inputRoot, foldersOf(command), ofPlatform),
    outputs: outputPathsOf(command).map((path) => joinInInputRoot(workdir, path)),
    // A normal priority is omitted, so that the default can be lowered to the highest priority that the token allows.
    ...(request.priority !== 0 && {
      priority: Math.min(Math.max(DEFAULT_PRIORITY - request.priority, 0), LIMITS.priorityMax),
    }),
    ...(timeoutMs === null ? {} : { timeout: `${timeoutMs}ms` }),
    infeasible: 'refuse',
    retention: '1d',
    ...ofPlatform,
    // An older worker would not report the kill of a subprocess.
    ...(hasEstimatedMemory && {
      constraints: [...(ofPlatform.constraints ?? []), requireOfWorkers('memoryRetries')],
    }),
  });
}

/**
 * Returns the `inputs` of the spec, or nothing if the action can do without. A job without inputs needs no preparation,
 * but it differs in two ways: its outputs are always named with SHA-256, and in a container it may start in the folder
 * of the image.
 */
function inputsOf(root: Digest, folders: readonly string[], { image }: Partial<JobSpec>): object {
  const isEmpty = root.function === 'sha256' && isEmptyBlob(root) && folders.length === 0;
  return isEmpty && image === undefined ? {} : { inputs: { rootDigest: formatName(root), folders } };
}

/**
 * Validates a spec. The API limits neither the arguments of an action nor its variables or outputs, so only their total
 * size is limited here.
 */
function checkSpec(input: object): JobSpec {
  if (Buffer.byteLength(JSON.stringify(input)) > ACTION_BYTES) {
    const message = `the arguments, variables and output paths of an action may have at most ${ACTION_BYTES} bytes`;
    throw new Rejection('tooLarge', message, { limit: { name: 'actionBytes', value: ACTION_BYTES } });
  }
  const spec = checkInput(largeSpecSchema, input);
  expectIsolationFits(spec);
  return spec;
}

/** Returns the declared output paths without duplicates, relative to the working directory as the client sent them. */
export function outputPathsOf({ outputPaths, outputFiles, outputDirectories }: Command): readonly string[] {
  const paths = outputPaths.length > 0 ? outputPaths : [...outputFiles, ...outputDirectories];
  return [...new Set(paths)];
}

/**
 * Converts a path relative to a folder to one relative to the input root, which is `.` itself. The result starts with
 * `..` for a path that leaves the input root, and with `/` for an absolute one.
 */
export function joinInInputRoot(folder: string, path: string): string {
  if (path.startsWith('/')) return path;
  const parts: string[] = [];
  for (const part of [...folder.split('/'), ...path.split('/')]) {
    if (part === '' || part === '.') continue;
    if (part === '..' && parts.length > 0 && parts.at(-1) !== '..') parts.pop();
    else parts.push(part);
  }
  return parts.length === 0 ? '.' : parts.join('/');
}

/**
 * Returns the folders that must exist when the command starts: the parents of its outputs, and the outputs that are
 * declared as directories, which Bazel before version 6 does not create itself.
 */
function foldersOf(command: Command): readonly string[] {
  const { workingDirectory, outputPaths, outputDirectories } = command;
  const parents = outputPathsOf(command).map((path) => parentOf(joinInInputRoot(workingDirectory, path)));
  const declared =
    outputPaths.length > 0 ? [] : outputDirectories.map((path) => joinInInputRoot(workingDirectory, path));
  return [...new Set([...parents, ...declared])].filter((folder) => folder !== '.');
}

/** Returns the parent of a path in the form that `joinInInputRoot` returns. */
function parentOf(path: string): string {
  const end = path.lastIndexOf('/');
  return end <= 0 ? '.' : path.slice(0, end);
}

function nameOf({ command, metadata }: ActionRequest): string {
  const { actionMnemonic = '', targetId = '' } = metadata ?? {};
  const description = [actionMnemonic, targetId].filter((part) => part !== '').join(' ');
  return shorten(description === '' ? (command.arguments[0] ?? 'action') : description);
}

function labelsOf({ actionDigest, metadata }: ActionRequest): Readonly<Record<string, string>> {
  const all: Readonly<Record<string, string | undefined>> = {
    [ACTION_LABEL]: `${formatName(actionDigest)}/${actionDigest.size}`,
    [BUILD_LABEL]: metadata?.toolInvocationId,
    target: metadata?.targetId,
    mnemonic: metadata?.actionMnemonic,
    tool: metadata?.toolDetails?.toolName,
  };
  const labels = Object.entries(all).filter(([, value]) => value !== undefined && value !== '');
  return Object.fromEntries(labels.map(([name, value]) => [name, shorten(value ?? '')]));
}

/**
 * Returns the timeout of an action in milliseconds, or null if it has none. Clients express "none" with zero, or with a
 * duration that no action reaches.
 */
function timeoutOf({ timeout }: Action): number | null {
  if (timeout === undefined) return null;
  const ms = Number(timeout.seconds) * 1000 + timeout.nanos / 1_000_000;
  if (ms < 0) throw new Rejection('invalidRequest', 'the timeout of the action is negative', { field: 'timeout' });
  return ms === 0 || ms > LIMITS.timeoutMaxMs ? null : Math.ceil(ms);
}
