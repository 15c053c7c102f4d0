import { existsSync } from 'node:fs';
import { findCommand } from '../../system/find-command.ts';

/** A program that starts a container from an OCI bundle: crun or runc. */
export interface ContainerRuntime {
  readonly kind: 'crun' | 'runc';
  readonly executable: string;
  readonly options: readonly string[];
  /** The path of `nsenter`, with which further processes enter the mount namespace of a container. */
  readonly enterMounts: string;
  /** The folders of the machine that the runtime must not see. */
  readonly hidden: readonly string[];
}

/** With a version 2 hierarchy beside those of version 1, crun refuses to start anything. */
const SECOND_HIERARCHY = '/sys/fs/cgroup/unified';

/** The program that pulls and stores images. */
export interface EngineProgram {
  readonly kind: 'podman' | 'docker';
  readonly executable: string;
}

/**
 * Finds the container runtime, and prefers crun, which starts a container in a fraction of the time. The runner creates
 * the control groups of the job, and a container sees them read-only; `--rootless` makes runc accept that.
 * @returns null if `nsenter` or both runtimes are missing
 */
export function findRuntime(path: string): ContainerRuntime | null {
  const nsenter = findCommand('nsenter', { path, cwd: '/' });
  if (nsenter.kind !== 'found') return null;
  const enterMounts = nsenter.executable;
  const crun = findCommand('crun', { path, cwd: '/' });
  if (crun.kind === 'found') {
    const hidden = existsSync(SECOND_HIERARCHY) ? [SECOND_HIERARCHY] : [];
    return { kind: 'crun', executable: crun.executable, options: ['--cgroup-manager=disabled'], enterMounts, hidden };
  }
  const runc = findCommand('runc', { path, cwd: '/' });
  if (runc.kind !== 'found') return null;
  return { kind: 'runc', executable: runc.executable, options: ['--rootless=true'], enterMounts, hidden: [] };
}

export function findEngine(path: string): EngineProgram | null {
  for (const kind of ['podman', 'docker'] as const) {
    const found = findCommand(kind, { path, cwd: '/' });
    if (found.kind === 'found') return { kind, executable: found.executable };
  }
  return null;
}
