import { Fault, Rejection } from '../../../src/base/errors.ts';

const FULL: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT']);
/** Errors that any program would get: a lack of disk space, memory or file descriptors, or a broken disk. */
export const SHORTAGE_CODES: ReadonlySet<string> = new Set([...FULL, 'EROFS', 'EIO', 'ENOMEM', 'EMFILE', 'ENFILE']);
/** The messages that show a full disk, because LevelDB reports only the texts of system errors. */
const FULL_TEXT = /No space left on device|quota exceeded/i;
const SHORTAGE_TEXT = /Read-only file system|(Input\/output|I\/O) error|Too many open files|Cannot allocate memory/;

/**
 * Converts an error of the disk or LevelDB to a Fault or Rejection. Errors that already are one are returned unchanged.
 */
export function storageError(error: unknown, action: string): Fault | Rejection {
  if (error instanceof Fault || error instanceof Rejection) return error;
  const causes = chainOf(error);
  const text = causes.map((cause) => cause.message).join(': ');
  const has = (code: string) => causes.some((cause) => cause.code === code);
  if (causes.some((cause) => FULL.has(cause.code ?? '')) || FULL_TEXT.test(text)) {
    return new Fault('diskFull', `the disk is full: ${action}`, { cause: error, causedBy: 'machine' });
  }
  if (has('LEVEL_LOCKED')) return new Rejection('conflict', `another process uses the same data: ${action}`);
  if (has('LEVEL_CORRUPTION')) return new Fault('corrupt', `damaged data: ${action}: ${text}`, { cause: error });
  const causedBy = isShortage(causes) || SHORTAGE_TEXT.test(text) ? 'machine' : null;
  return new Fault('diskFailed', `${action}: ${text}`, { cause: error, causedBy });
}

/**
 * Runs `work`, and converts the system errors in `SHORTAGE_CODES` with `storageError`. All other errors are thrown
 * unchanged.
 */
export async function withStorageErrors<Result>(action: string, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw isShortage(chainOf(error)) ? storageError(error, action) : error;
  }
}

interface Cause {
  readonly code: string | undefined;
  readonly message: string;
}

function isShortage(causes: readonly Cause[]): boolean {
  return causes.some(({ code }) => code !== undefined && SHORTAGE_CODES.has(code));
}

function chainOf(error: unknown): readonly Cause[] {
  const chain: Cause[] = [];
  for (let at = error; at instanceof Error && chain.length < 8; at = at.cause) {
    const code = 'code' in at && typeof at.code === 'string' ? at.code : undefined;
    chain.push({ code, message: at.message });
  }
  return chain;
}
