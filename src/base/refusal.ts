import { Rejection, type RejectionCode, type RejectionDetails } from './errors.ts';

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

export function refuse(code: RejectionCode, message: string, field?: string): Refusal {
  return field === undefined ? { ok: false, code, message } : { ok: false, code, message, field };
}

export function refuseOver(code: RejectionCode, limit: NonNullable<Refusal['limit']>, message: string): Refusal {
  return { ok: false, code, message, limit };
}

export function toRejection({ code, message, field, limit }: Refusal): Rejection {
  return new Rejection(code, message, {
    ...(field === undefined ? {} : { field }),
    ...(limit === undefined ? {} : { limit }),
  });
}
