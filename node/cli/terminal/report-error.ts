import type { Problem } from '../../../src/api/views/views.ts';
import {
  ApiError,
  OutcomeUnknownError,
  ProtocolError,
  UnreachableError,
} from '../../../src/client/http/client-error.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { EXIT } from '../../client/exit-codes.ts';
import { nextAfterAnswer, nextOnThisMachine } from './next-steps.ts';
import { Interrupted } from './interrupt.ts';
import type { Output } from './output.ts';
import { plain } from '../../client/plain-text.ts';
import { UsageError } from '../../client/usage-error.ts';

/** What a user sees of an error: what happened, its code, and what to do next if that is known. */
export interface ErrorReport {
  readonly exitCode: number;
  readonly what: string;
  readonly code: string;
  readonly next: string | null;
  /** The problem details from a node. */
  readonly problem?: Problem;
  /** Only for a bug. */
  readonly stack?: string;
}

/** `json`: problem details (RFC 9457) in one line, for programs. */
export type ErrorFormat = 'text' | 'json';

export function errorFormat({ json }: { readonly json?: true }): ErrorFormat {
  return json === true ? 'json' : 'text';
}

/**
 * Writes the error in one or two lines and returns the exit code. A bug is shown with its stack.
 * @param command the first word after `quorate`, which determines what to do next
 */
export function reportError(
  stderr: Output,
  error: unknown,
  { format, command = null }: { readonly format: ErrorFormat; readonly command?: string | null },
): Promise<number> {
  return printReport(stderr, describe(error, command), format);
}

/** Writes a report and returns its exit code. Used directly for what is not an error, such as a timeout of a wait. */
export async function printReport(stderr: Output, report: ErrorReport, format: ErrorFormat): Promise<number> {
  if (format === 'json') await stderr.json(problemOf(report));
  else {
    await stderr.line(`quorate: ${plain(report.what)} (${plain(report.code)})`);
    if (report.stack !== undefined) await stderr.line(report.stack);
    if (report.next !== null) await stderr.line(`  next: ${report.next}`);
  }
  return report.exitCode;
}

/** The status is present if a node answered. */
type CliProblem = Omit<Problem, 'status'> & {
  readonly status?: number;
  readonly next?: string;
  readonly exitCode: number;
};

function problemOf({ problem, what, code, next, exitCode }: ErrorReport): CliProblem {
  const { type = 'about:blank', title = TITLES[exitCode] ?? 'Error', ...rest } = problem ?? {};
  return { type, title, ...rest, code, detail: problem?.detail ?? what, ...(next === null ? {} : { next }), exitCode };
}

const TITLES: Readonly<Record<number, string>> = {
  [EXIT.failed]: 'Failed',
  [EXIT.usage]: 'Wrong usage',
  [EXIT.unreachable]: 'No node answers',
  [EXIT.refused]: 'Refused',
  [EXIT.none]: 'Nothing found',
};

function describe(error: unknown, command: string | null): ErrorReport {
  if (error instanceof UsageError) {
    return { exitCode: EXIT.usage, what: error.message, code: error.code, next: error.next };
  }
  if (error instanceof Interrupted) {
    return { exitCode: error.exitCode, what: error.message, code: 'interrupted', next: null };
  }
  if (error instanceof UnreachableError) {
    const known = error.failed.find(({ next }) => next !== undefined)?.next;
    const next = known ?? 'start a node with `quorate dev`, or say where one is: --url or QUORATE_URL';
    return { exitCode: EXIT.unreachable, what: error.message, code: error.code, next };
  }
  if (error instanceof ApiError) return ofApi(error, command);
  if (error instanceof OutcomeUnknownError) {
    const next = 'look whether it was done before asking again';
    return { exitCode: EXIT.unreachable, what: error.message, code: error.code, next };
  }
  if (error instanceof ProtocolError) {
    return {
      exitCode: EXIT.refused,
      what: error.message,
      code: error.code,
      next: nextAfterAnswer(error.code, command),
    };
  }
  if (error instanceof Rejection || error instanceof Fault) {
    const exitCode = error instanceof Rejection ? EXIT.refused : EXIT.failed;
    return { exitCode, what: error.message, code: error.code, next: nextOnThisMachine(error) };
  }
  return ofSystem(error) ?? ofBug(error);
}

function ofApi(error: ApiError, command: string | null): ErrorReport {
  const { problem } = error;
  const { field, limit } = problem;
  const where = field === undefined || error.message.includes(field) ? '' : ` [${field}]`;
  const most = limit === undefined ? '' : ` [limit ${limit.name} = ${limit.value}]`;
  return {
    exitCode: error.retryable && error.status !== 429 ? EXIT.unreachable : EXIT.refused,
    what: `${error.message}${where}${most}`,
    code: error.code,
    next: nextAfterAnswer(error.code, command),
    problem,
  };
}

function ofBug(error: unknown): ErrorReport {
  const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { exitCode: EXIT.failed, what: 'a bug in quorate itself', code: 'internal', next: null, stack };
}

const SYSTEM_ERRORS: Readonly<Record<string, readonly [what: string, next: string | null]>> = {
  EADDRINUSE: ['the port is in use', 'say another address, or port 0 for any: --http, --p2p, --grpc'],
  EADDRNOTAVAIL: ['this machine has no such address', 'say one that it has: --http, --p2p, --grpc'],
  EACCES: ['permission denied', null],
  EPERM: ['permission denied', null],
  EEXIST: ['it is there already', 'choose another name'],
  ENOENT: ['no such file', null],
  EISDIR: ['it is a folder', null],
  ENOTDIR: ['a part of the path is no folder', null],
  EROFS: ['the disk is read-only', null],
  ENOSPC: ['the disk is full', null],
  EIO: ['it cannot be read or written', null],
  EMFILE: ['too many open files', 'raise the limit: ulimit -n'],
};

function ofSystem(error: unknown): ErrorReport | null {
  if (!(error instanceof Error) || !('code' in error) || typeof error.code !== 'string') return null;
  const known = SYSTEM_ERRORS[error.code];
  if (known === undefined) return null;
  const subject = subjectOf(error);
  const [what, next] = known;
  return { exitCode: EXIT.failed, what: subject === '' ? what : `${subject}: ${what}`, code: error.code, next };
}

function subjectOf(error: Error): string {
  if ('path' in error && typeof error.path === 'string') return error.path;
  const { address, port } = error as { readonly address?: unknown; readonly port?: unknown };
  return typeof address === 'string' && typeof port === 'number' ? `${address}:${port}` : '';
}
