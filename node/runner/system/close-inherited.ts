import { closeSync, readdirSync, readFileSync } from 'node:fs';
import { O_CLOEXEC } from './libc.ts';

/**
 * Closes file descriptors that this process inherited, so that jobs do not inherit them in turn. Everything that
 * Node.js opens is marked close-on-exec, so any other descriptor was inherited. This is not needed on macOS, where
 * libuv passes no descriptors on.
 */
export function closeInheritedDescriptors(): number {
  if (process.platform !== 'linux') return 0;
  const inherited = readdirSync('/proc/self/fd')
    .map(Number)
    .filter((fd) => fd > 2 && !isCloseOnExec(fd));
  for (const fd of inherited) closeSync(fd);
  return inherited.length;
}

function isCloseOnExec(fd: number): boolean {
  try {
    const flags = /^flags:\s*([0-7]+)$/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))?.[1];
    return flags === undefined || (Number.parseInt(flags, 8) & O_CLOEXEC) !== 0;
  } catch {
    return true;
  }
}
