import type { Problem } from '../../../src/api/views/views.ts';
import { Rejection, type RejectionCode } from '../../../src/base/errors.ts';
import type { ErrorAnswer, Headers } from '../../../node/server/index.ts';

/** The error codes of the specification that the registry itself uses, with their status and our code for the log. */
const CODES = {
  BLOB_UNKNOWN: { status: 404, code: 'notFound' },
  BLOB_UPLOAD_INVALID: { status: 400, code: 'invalidRequest' },
  BLOB_UPLOAD_UNKNOWN: { status: 404, code: 'notFound' },
  DIGEST_INVALID: { status: 400, code: 'invalidRequest' },
  MANIFEST_BLOB_UNKNOWN: { status: 404, code: 'notFound' },
  MANIFEST_INVALID: { status: 400, code: 'invalidRequest' },
  MANIFEST_UNKNOWN: { status: 404, code: 'notFound' },
  NAME_INVALID: { status: 400, code: 'invalidRequest' },
  NAME_UNKNOWN: { status: 404, code: 'notFound' },
  SIZE_INVALID: { status: 400, code: 'invalidRequest' },
  UNSUPPORTED: { status: 400, code: 'notSupported' },
} as const satisfies Readonly<Record<string, { readonly status: number; readonly code: RejectionCode }>>;

type ErrorCode = keyof typeof CODES;

export interface RegistryErrorOptions {
  /** Replaces the usual HTTP status of the code. */
  readonly status?: number;
  readonly headers?: Headers;
  readonly detail?: unknown;
}

/** An error with a code of the OCI distribution specification. */
export class RegistryError extends Rejection {
  readonly answer: ErrorAnswer;

  constructor(code: ErrorCode, message: string, { status, headers = {}, detail }: RegistryErrorOptions = {}) {
    super(CODES[code].code, message);
    this.answer = { status: status ?? CODES[code].status, headers, body: errorBody(code, message, detail) };
  }
}

/** Returns the answer of the registry for an error that another part of the node has thrown. */
export function toErrorAnswer({ status, code, detail }: Problem): ErrorAnswer {
  switch (code) {
    case 'hashMismatch':
      return { status: 400, headers: {}, body: errorBody('DIGEST_INVALID', detail) };
    case 'tooLarge':
      return { status, headers: {}, body: errorBody('SIZE_INVALID', detail) };
    default:
      return { status, headers: {}, body: errorBody(CODE_OF_STATUS[status] ?? codeOfOther(status), detail) };
  }
}

const CODE_OF_STATUS: Readonly<Record<number, string>> = { 401: 'UNAUTHORIZED', 403: 'DENIED', 429: 'TOOMANYREQUESTS' };

/** Returns an error code for any other status. The specification has codes only for errors of the client. */
function codeOfOther(status: number): string {
  if (status < 500) return 'UNSUPPORTED';
  return status === 503 ? 'UNAVAILABLE' : 'UNKNOWN';
}

function errorBody(code: string, message: string, detail?: unknown): unknown {
  return { errors: [{ code, message, ...(detail === undefined ? {} : { detail }) }] };
}
