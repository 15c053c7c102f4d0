import type { Problem } from '../../../src/api/views/views.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import {
  ApiError,
  OutcomeUnknownError,
  ProtocolError,
  UnreachableError,
} from '../../../src/client/http/client-error.ts';
import { UsageError } from '../../client/usage-error.ts';
import { Interrupted } from './interrupt.ts';
import { type Advice, nextAfterResponse, nextOnThisMachine } from './next-steps.ts';
import type { ProgramOutput } from './program-output.ts';
import { plain } from './plain-text.ts';
import { EXIT, type OutputFormat } from './result.ts';

/** What a user sees of an error: what happened, its code, and what to do next if that is known. */
export interface ErrorReport {
  readonly exitCode: number;
  readonly what: string;
  readonly code: string;
  readonly next: string | null;
  /** The problem details from a node. */
  readonly problem?: Problem;
  /** The stack trace, which is present only for a bug. */
  readonly stack?: string;
}

interface ReportOptions {
  readonly format: OutputFormat;
  /** The name of the command's declaration, which determines what to do next. */
  readonly command?: string | null;
  readonly advice?: Advice;
}

/**
 * Writes the error in one or two lines and returns the exit code. A bug is shown with its stack. In JSON, the error is
 * one line of problem details (RFC 9457).
 */
export function reportError(
  stderr: ProgramOutput,
  error: unknown,
  { format, command = null, advice = {} }: ReportOptions,
): Promise<number> {
  return printReport(stderr, describeError(error, command, advice), format);
}

/** Writes a report and returns its exit code. Commands also call this for outcomes such as the timeout of a wait. */
export async function printReport(stderr: ProgramOutput, report: ErrorReport, format: OutputFormat): Promise<number> {
  if (format === 'json') await stderr.line(JSON.stringify(problemOf(report)));
  else {
    await stderr.line(`quorate: ${plain(report.what)} (${plain(report.code)})`);
    if (report.stack !== undefined) await stderr.line(report.stack);
    if (report.next !== null) await stderr.line(`  next: ${report.next}`);
  }
  return report.exitCode;
}

/** An error as `--json` prints it. The status is present only if a node answered. */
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

/** Converts any thrown value to the report that the user sees. An unknown error is reported as a bug. */
export function describeError(error: unknown, command: string | null, advice: Advice = {}): ErrorReport {
  if (error instanceof UsageError) {
    return { exitCode: EXIT.usage, what: error.message, code: error.code, next: error.next };
  }
  if (error instanceof Interrupted) {
    return { exitCode: error.exitCode, what: error.message, code: 'interrupted', next: null };
  }
  if (error instanceof UnreachableError) {
    const known = error.failed.find(({ next }) => next !== undefined)?.next;
    const next = known ?? 'start a node with `quorate dev`, or set the address of one: --url or QUORATE_URL';
    return { exitCode: EXIT.unreachable, what: error.message, code: error.code, next };
  }
  if (error instanceof ApiError) return describeApiError(error, command, advice);
  if (error instanceof OutcomeUnknownError) {
    const next = 'check whether the request took effect before you repeat it';
    return { exitCode: EXIT.unreachable, what: error.message, code: error.code, next };
  }
  if (error instanceof ProtocolError) {
    return {
      exitCode: EXIT.refused,
      what: error.message,
      code: error.code,
      next: nextAfterResponse(error.code, command, advice),
    };
  }
  if (error instanceof Rejection || error instanceof Fault) {
    const exitCode = error instanceof Rejection ? EXIT.refused : EXIT.failed;
    return { exitCode, what: error.message, code: error.code, next: nextOnThisMachine(error, command) };
  }
  return describeSystemError(error) ?? describeBug(error);
}

function describeApiError(error: ApiError, command: string | null, advice: Advice): ErrorReport {
  const { problem } = error;
  const { field, limit } = problem;
  const where = field === undefined || error.message.includes(field) ? '' : ` [${field}]`;
  const maximum = limit === undefined ? '' : ` [limit ${limit.name} = ${limit.value}]`;
  return {
    exitCode: error.retryable && error.status !== 429 ? EXIT.unreachable : EXIT.refused,
    what: `${error.message}${where}${maximum}`,
    code: error.code,
    next: nextAfterResponse(error.code, command, advice),
    problem,
  };
}

function describeBug(error: unknown): ErrorReport {
  const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { exitCode: EXIT.failed, what: 'internal error in quorate', code: 'internal', next: null, stack };
}

const SYSTEM_ERRORS: Readonly<Record<string, readonly [what: string, next: string | null]>> = {
  EADDRINUSE: ['the port is in use', 'choose another address, or port 0 for any free port: --http, --p2p, --grpc'],
  EADDRNOTAVAIL: ['this machine has no such address', 'choose one of its addresses: --http, --p2p, --grpc'],
  EACCES: ['permission denied', null],
  EPERM: ['permission denied', null],
  EEXIST: ['already exists', 'choose another name'],
  ENOENT: ['no such file', null],
  EISDIR: ['is a folder', null],
  ENOTDIR: ['a component of the path is not a folder', null],
  EROFS: ['the disk is read-only', null],
  ENOSPC: ['the disk is full', null],
  EIO: ['input/output error', null],
  EMFILE: ['too many open files', 'raise the limit: ulimit -n'],
};

function describeSystemError(error: unknown): ErrorReport | null {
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
