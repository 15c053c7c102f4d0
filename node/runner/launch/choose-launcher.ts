import { openSync, readFileSync, writeSync } from 'node:fs';
import { constants } from 'node:os';
import type { Logger } from 'pino';
import { unreachable } from '../../../src/base/errors.ts';
import { loadLibc, PRIO_PGRP } from '../system/libc.ts';
import type { ProcessLauncher, OrphanPolicy } from './launcher.ts';
import { createNodeLauncher } from './launcher-node.ts';
import { createPosixSpawnLauncher } from './launcher-posix-spawn.ts';

const SCORE_FILE = '/proc/self/oom_score_adj';
/** The highest OOM score adjustment, which weighs as much as all memory. */
const SCORE_MAX = 1000;

/** Uses posix_spawn where Node.js and the C library support it, otherwise child_process, which cannot adopt orphans. */
export async function chooseLauncher(
  { logger }: { readonly logger: Logger },
  { prefer, orphans = 'leave' }: { readonly prefer: ProcessLauncher['name']; readonly orphans?: OrphanPolicy },
): Promise<ProcessLauncher> {
  switch (prefer) {
    case 'posixSpawn':
      try {
        return await createPosixSpawnLauncher({ orphans });
      } catch (err) {
        logger.warn({ err }, 'posix_spawn is not available; jobs are started through child_process, which is slower');
        return createNodeLauncher();
      }
    case 'node':
      return createNodeLauncher();
    default:
      return unreachable(prefer);
  }
}

/**
 * Returns a launcher for jobs without control groups, whose processes the kernel kills first when memory runs out.
 * Their score is relative to that of this process, so that a protected Pod does not become the first victim on its
 * node.
 * @param priority with `lowest`, many busy processes cannot keep the runner process from ending them in time
 * @throws Error if the system does not support it
 */
export async function demoteProcesses(
  launcher: ProcessLauncher,
  priority: 'lowest' | 'same',
): Promise<ProcessLauncher> {
  const libc = await loadLibc();
  const own = Number(readFileSync(SCORE_FILE, 'latin1'));
  const file = openSync(SCORE_FILE, 'w');
  // We raise our own score during the launch so that the job inherits it. Set afterwards, it would miss early children.
  function withScore<Result>(launch: () => Result): Result {
    writeSync(file, String(Math.min(own + SCORE_MAX, SCORE_MAX)));
    try {
      return launch();
    } finally {
      writeSync(file, String(own));
    }
  }
  withScore(() => {});
  return {
    ...launcher,
    launch(request, listener) {
      const pid = withScore(() => launcher.launch(request, listener));
      if (pid !== null && priority === 'lowest') libc.setPriority(PRIO_PGRP, pid, constants.priority.PRIORITY_LOW);
      return pid;
    },
  };
}
