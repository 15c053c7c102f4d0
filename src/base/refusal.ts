import { Rejection, type RejectionCode, type RejectionDetails } from './errors.ts';
import { isFillingLimit, limitNamedIn, withRemedies } from './limit-guide.ts';

/** A rejection as plain data. Replicated results contain it, so every replica must produce the same one. */
export interface Refusal {
  readonly ok: false;
  readonly code: RejectionCode;
  readonly message: string;
  /** The path of the invalid field. */
  readonly field?: string;
  /** The limit that was exceeded. */
  readonly limit?: NonNullable<RejectionDetails['limit']>;
}

/** Distinguishes a refusal from the value that a function returns otherwise, which never has `ok: false`. */
export function isRefusal(result: object | null): result is Refusal {
  return result !== null && 'ok' in result && result.ok === false;
}

export function refuse(code: RejectionCode, message: string, field?: string): Refusal {
  return field === undefined ? { ok: false, code, message } : { ok: false, code, message, field };
}

/** Returns a refusal that names the limit that was exceeded. */
export function refuseOver(code: RejectionCode, limit: NonNullable<Refusal['limit']>, message: string): Refusal {
  return { ok: false, code, message, limit };
}

export function toRejection(refusal: Refusal): Rejection {
  const { code, field, limit } = refusal;
  return new Rejection(code, messageForCaller(refusal), {
    ...(field === undefined ? {} : { field }),
    ...(limit === undefined ? {} : { limit }),
  });
}

/**
 * Returns the message with remedies, if it reports a full limit. The remedies are added here, because the texts of
 * `apply` cannot change without a new level of the cluster.
 */
function messageForCaller({ code, message, limit }: Refusal): string {
  if (code !== 'storageFull' && code !== 'queueFull' && code !== 'tooManyRequests') return message;
  const name = limit?.name ?? limitNamedIn(message);
  return name !== null && isFillingLimit(name) ? withRemedies(message, name) : message;
}
