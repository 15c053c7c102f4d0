import { spawn } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { errorCode } from '../../../src/base/errors.ts';
import type { ProcessLauncher, LaunchRequest } from './launcher.ts';

const { O_APPEND, O_CREAT, O_RDONLY, O_WRONLY } = constants;

/** Uses child_process: works wherever Node.js does, but is slower and cannot report resource usage. */
export function createNodeLauncher(): ProcessLauncher {
  return {
    name: 'node',
    adoptsOrphans: false,
    launch(request, listener) {
      let child;
      try {
        child = withStreams(request, (stdio) =>
          spawn(request.executable, request.argv.slice(1), {
            argv0: request.argv[0],
            cwd: request.cwd,
            env: { ...request.env },
            detached: true,
            stdio,
          }),
        );
      } catch (error) {
        listener.failed(spawnErrorCode(error));
        return null;
      }
      const pid = child.pid;
      if (pid === undefined) {
        child.once('error', (error) => listener.failed(spawnErrorCode(error)));
        return null;
      }
      child.on('error', () => {});
      child.once('exit', (exitCode, signal) => listener.exited({ exitCode, signal, usage: null }));
      return pid;
    },
    leftBehind: () => 'maybe',
    close() {},
  };
}

function withStreams<Result>(request: LaunchRequest, use: (stdio: number[]) => Result): Result {
  const open: number[] = [];
  try {
    open.push(openSync(request.stdin, O_RDONLY));
    open.push(openSync(request.stdout, O_WRONLY | O_CREAT | O_APPEND, 0o600));
    open.push(openSync(request.stderr, O_WRONLY | O_CREAT | O_APPEND, 0o600));
    return use(open);
  } finally {
    open.forEach((fd) => closeSync(fd));
  }
}

function spawnErrorCode(error: unknown): string {
  return errorCode(error) ?? 'EIO';
}
