import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import type { ContainerConfig } from './container-config.ts';

/** Where tools such as `nvidia-ctk cdi generate` describe devices for containers (Container Device Interface). */
const FOLDERS = ['/etc/cdi', '/var/run/cdi'];

/** What a device adds to a container. */
interface Edits {
  readonly env?: readonly string[];
  readonly deviceNodes?: readonly DeviceNode[];
  readonly mounts?: readonly { hostPath: string; containerPath: string; options?: readonly string[] }[];
  readonly hooks?: readonly { hookName: string; path: string; args?: readonly string[]; env?: readonly string[] }[];
}

interface DeviceNode {
  readonly path: string;
  readonly hostPath?: string;
  readonly permissions?: string;
}

interface Specification {
  readonly kind: string;
  readonly devices?: readonly { readonly name: string; readonly containerEdits: Edits }[];
  readonly containerEdits?: Edits;
}

/** A GPU of this machine, as a container gets it. */
export interface GpuDevice {
  readonly name: string;
  readonly edits: readonly Edits[];
}

/** The GPUs that the specifications describe. Some give a device several names, or one to all devices together. */
export async function findGpus(
  { logger }: { readonly logger: Logger },
  folders: readonly string[] = FOLDERS,
): Promise<readonly GpuDevice[]> {
  const found = new Map<string, GpuDevice>();
  for (const path of folders.flatMap(filesIn)) {
    try {
      const { parse } = await import('yaml');
      // JSON is YAML, too.
      const { kind, devices = [], containerEdits = {} } = parse(readFileSync(path, 'utf8')) as Specification;
      if (!kind.endsWith('/gpu')) continue;
      for (const device of devices) {
        const nodes = (device.containerEdits.deviceNodes ?? []).map((node) => node.path).join(' ');
        if (device.name === 'all' || found.has(nodes)) continue;
        found.set(nodes, { name: `${kind}=${device.name}`, edits: [containerEdits, device.containerEdits] });
      }
    } catch (err) {
      logger.warn({ err, path }, 'a CDI specification cannot be read');
    }
  }
  return [...found.values()];
}

function filesIn(folder: string): readonly string[] {
  try {
    const names = readdirSync(folder).filter((name) => /\.(json|ya?ml)$/.test(name));
    return names.toSorted().map((name) => join(folder, name));
  } catch {
    return [];
  }
}

/** Gives each GPU to one container at a time. */
export class GpuPool {
  readonly #free: GpuDevice[];

  constructor(devices: readonly GpuDevice[]) {
    this.#free = [...devices];
  }

  /** Null: there are not enough. */
  take(count: number): readonly GpuDevice[] | null {
    return count > this.#free.length ? null : this.#free.splice(0, count);
  }

  release(devices: readonly GpuDevice[]): void {
    this.#free.push(...devices);
  }
}

/** Adds devices to the `config.json` of a container. @throws a system error if a device is missing */
export function withGpus(config: ContainerConfig, devices: readonly GpuDevice[]): object {
  // Those of a specification apply once, whatever the number of its devices.
  const edits = [...new Set(devices.flatMap((device) => device.edits))];
  if (edits.length === 0) return config;
  const nodes = new Map(edits.flatMap(({ deviceNodes = [] }) => deviceNodes.map((node) => [node.path, node])));
  const mounts = edits.flatMap((edit) => edit.mounts ?? []);
  const hooks: Record<string, object[]> = {};
  for (const { hookName, ...hook } of edits.flatMap((edit) => edit.hooks ?? [])) (hooks[hookName] ??= []).push(hook);
  return {
    ...config,
    process: { ...config.process, env: [...config.process.env, ...edits.flatMap(({ env = [] }) => env)] },
    mounts: [
      ...config.mounts,
      ...mounts.map(({ hostPath, containerPath, options = ['rbind', 'ro', 'nosuid', 'nodev'] }) => {
        return { type: 'bind', source: hostPath, destination: containerPath, options };
      }),
    ],
    linux: { ...config.linux, devices: [...nodes.values()].map(deviceOf) },
    hooks,
  };
}

function deviceOf({ path, hostPath = path }: DeviceNode): object {
  const { rdev, mode, uid, gid } = statSync(hostPath);
  const major = (rdev >>> 8) & 0xfff;
  const minor = (rdev & 0xff) | ((rdev >>> 12) & 0xfff00);
  return { path, type: 'c', major, minor, fileMode: mode & 0o777, uid, gid };
}
