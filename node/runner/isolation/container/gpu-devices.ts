import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { errorMessage } from '../../../../src/base/errors.ts';
import { type CdiEdits, readGpuSpecification } from './cdi-specification.ts';

/** Where tools such as `nvidia-ctk cdi generate` describe devices. A later folder overrides an earlier one. */
const FOLDERS = ['/etc/cdi', '/var/run/cdi'];
/** By convention, the name of all devices of a kind together. */
const ALL = '=all';

/** A GPU of this machine, as a container gets it. */
export interface GpuDevice {
  /** The qualified name, in the form `KIND=NAME`. */
  readonly name: string;
  /** The edits that all devices of a file share. They all refer to the same object. */
  readonly common: CdiEdits;
  readonly own: CdiEdits;
}

interface Dependencies {
  readonly logger: Pick<Logger, 'warn'>;
}

export interface FoundGpus {
  /** The GPUs, each once for every name that it has. */
  readonly named: readonly GpuDevice[];
  /** Why a file or a device is not used, for the user of a job. */
  readonly problems: readonly string[];
}

/** Returns the GPUs that the CDI files describe. */
export function findGpus({ logger }: Dependencies, folders: readonly string[] = FOLDERS): FoundGpus {
  const problems: string[] = [];
  const names = new Set<string>();
  const named: GpuDevice[] = [];
  for (const folder of folders.toReversed()) {
    const described = filesIn(folder).flatMap((path) => {
      try {
        return gpusIn(path);
      } catch (err) {
        // Only the first line is kept, because the YAML parser quotes the file in the following lines.
        problems.push(`${path} is not used: ${errorMessage(err).replace(/:?\n.*/s, '')}`);
        return [];
      }
    });
    const singleFirst = described.toSorted((a, b) => Number(a.name.endsWith(ALL)) - Number(b.name.endsWith(ALL)));
    for (const [name, [device, ...others]] of Map.groupBy(singleFirst, (gpu) => gpu.name)) {
      if (device === undefined || names.has(name)) continue;
      names.add(name);
      if (others.length > 0) problems.push(`${name} is not used: ${folder} describes it more than once`);
      else named.push(device);
    }
  }
  for (const problem of problems) logger.warn({ problem }, 'a description of GPUs is not used');
  return { named, problems };
}

/** Returns each GPU only once, under the first of its names. */
export function distinctGpus(named: readonly GpuDevice[]): readonly GpuDevice[] {
  const devices: GpuDevice[] = [];
  for (const device of named) if (!devices.some((other) => overlap(device, other))) devices.push(device);
  return devices;
}

/**
 * Returns the GPUs of one CDI file.
 * @throws the errors of `readGpuSpecification`
 */
function gpusIn(path: string): readonly GpuDevice[] {
  const specification = readGpuSpecification(path);
  if (specification === null) return [];
  const { kind, devices } = specification;
  const common = specification.containerEdits ?? {};
  return devices.map(({ name, containerEdits }) => ({ name: `${kind}=${name}`, common, own: containerEdits }));
}

/**
 * Returns whether two devices are the same hardware, or one is a part of the other. A shared file alone does not show
 * that: the partitions of a GPU all have its file, besides their own.
 */
function overlap(a: GpuDevice, b: GpuDevice): boolean {
  const first = deviceFilesOf(a);
  const second = deviceFilesOf(b);
  if (first.size > 0 && second.size > 0) return first.isSubsetOf(second) || second.isSubsetOf(first);
  const asAll = ({ name }: GpuDevice) => name.replace(/=.*/, ALL);
  return a.name === b.name || a.name === asAll(b) || b.name === asAll(a);
}

function deviceFilesOf({ own }: GpuDevice): ReadonlySet<string> {
  return new Set(own.deviceNodes?.map(({ path, hostPath }) => hostPath || path));
}

function filesIn(folder: string): readonly string[] {
  try {
    const names = readdirSync(folder).filter((name) => /\.(json|yaml)$/.test(name));
    return names.toSorted().map((name) => join(folder, name));
  } catch {
    // Most machines do not have these folders.
    return [];
  }
}

/**
 * Gives each GPU to one container at a time. It reads the CDI files again when they change, because a driver update
 * rewrites them.
 */
export class GpuAllocator {
  readonly #dependencies: Dependencies;
  readonly #folders: readonly string[];
  readonly #taken = new Set<GpuDevice>();
  #known: (FoundGpus & { readonly version: string }) | null = null;

  constructor(dependencies: Dependencies, folders: readonly string[] = FOLDERS) {
    this.#dependencies = dependencies;
    this.#folders = folders;
  }

  /**
   * Reserves GPUs, or returns null if too few are free.
   * @param among the `Device.cdi` values of the only GPUs that may be reserved
   */
  take(count: number, among?: readonly (string | number)[]): readonly GpuDevice[] | null {
    if (count === 0) return [];
    const { named } = this.#found();
    const devices = distinctGpus(named);
    const find = (id: string | number): GpuDevice | undefined =>
      typeof id === 'number' ? devices[id] : named.find(({ name }) => name.endsWith(`=${id}`));
    const allowed = among?.flatMap((id) => find(id) ?? []) ?? devices;
    const free = allowed.filter((device) => !this.#taken.values().some((taken) => overlap(device, taken)));
    if (free.length < count) return null;
    const chosen = free.slice(0, count);
    for (const device of chosen) this.#taken.add(device);
    return chosen;
  }

  /**
   * The problems that `take` found when it last read the files. An older description may have taken the place of a file
   * that has a problem.
   */
  get problems(): readonly string[] {
    return this.#known?.problems ?? [];
  }

  release(devices: readonly GpuDevice[]): void {
    for (const device of devices) this.#taken.delete(device);
  }

  #found(): FoundGpus {
    const version = this.#folders.flatMap(filesIn).map(versionOf).join('\n');
    if (this.#known?.version !== version) {
      this.#known = { version, ...findGpus(this.#dependencies, this.#folders) };
    }
    return this.#known;
  }
}

function versionOf(path: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(path);
    return `${path} ${ino} ${size} ${ctimeMs}`;
  } catch {
    return path;
  }
}
