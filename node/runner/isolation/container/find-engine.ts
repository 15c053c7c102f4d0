import { findCommand } from '../../system/find-command.ts';

/** The program that pulls and stores images. */
export interface EngineProgram {
  readonly kind: 'podman' | 'docker';
  readonly executable: string;
}

export function findEngine(path: string): EngineProgram | null {
  for (const kind of ['podman', 'docker'] as const) {
    const found = findCommand(kind, { path, cwd: '/' });
    if (found.kind === 'found') return { kind, executable: found.executable };
  }
  return null;
}
