/** Why a request got no answer. `unsent`: no node can have received it. */
export interface NetworkFailure {
  readonly kind: 'lost' | 'unsent';
  readonly reason: string;
  /** What the user can do about it, if that is certain. */
  readonly next?: string;
  readonly cause: unknown;
}

/** The codes with which Node's fetch fails before it writes a byte of the request. */
const UNSENT: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ENOTFOUND: 'host not found',
  EAI_AGAIN: 'temporary failure in name resolution',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  EADDRNOTAVAIL: 'no local address to connect from',
  UND_ERR_CONNECT_TIMEOUT: 'connection timed out',
};

const UNKNOWN_AUTHORITY = {
  reason: 'its certificate is signed by an authority that this machine does not trust',
  next: 'set NODE_EXTRA_CA_CERTS to a file with the certificate of that authority, or NODE_USE_SYSTEM_CA=1 if the system trusts it',
};
const NO_HTTPS = { reason: 'it does not serve HTTPS', next: 'use http:// instead of https:// in its address' };

/** The codes with which Node's fetch fails during the TLS handshake, also before it writes a byte of the request. */
const HANDSHAKE: Readonly<Record<string, { readonly reason: string; readonly next: string }>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_AUTHORITY,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_AUTHORITY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_AUTHORITY,
  CERT_HAS_EXPIRED: {
    reason: 'its certificate has expired',
    next: 'renew the certificate in the files of the node, which needs no restart',
  },
  CERT_NOT_YET_VALID: { reason: 'its certificate is not valid yet', next: 'compare the clocks of both machines' },
  ERR_TLS_CERT_ALTNAME_INVALID: {
    reason: 'its certificate is not valid for this host name',
    next: 'use a name that is in the certificate, or add this one to the certificate',
  },
  ERR_SSL_WRONG_VERSION_NUMBER: NO_HTTPS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_HTTPS,
};

/** The `reason` of a request that has timed out. */
export const TIMED_OUT = 'timed out waiting for a response';

const LOST: Readonly<Record<string, string>> = {
  ECONNRESET: 'the connection was closed',
  EPIPE: 'the connection was closed',
  UND_ERR_SOCKET: 'the connection was closed',
  UND_ERR_HEADERS_TIMEOUT: TIMED_OUT,
  UND_ERR_BODY_TIMEOUT: 'the response stalled',
  HPE_INVALID_CONSTANT: 'it does not answer in HTTP, so this may be its port for gRPC or for other nodes',
};

/** Classifies an error of `fetch`. Browsers do not say why a fetch failed, so their failures count as `lost`. */
export function failureOf(error: unknown): NetworkFailure {
  if (error instanceof Error && error.name === 'TimeoutError') {
    return { kind: 'lost', reason: TIMED_OUT, cause: error };
  }
  const code = codeOf(error);
  const unsent = UNSENT[code];
  if (unsent !== undefined) return { kind: 'unsent', reason: unsent, cause: error };
  const handshake = HANDSHAKE[code];
  if (handshake !== undefined) return { kind: 'unsent', ...handshake, cause: error };
  return { kind: 'lost', reason: LOST[code] ?? messageOf(error), cause: error };
}

/**
 * Returns the code of an error, or an empty string. Node's fetch hides the code behind one or two causes, and behind an
 * AggregateError if the host has several addresses.
 */
function codeOf(error: unknown): string {
  for (let cause: unknown = error, depth = 0; cause instanceof Error && depth < 4; cause = cause.cause, depth += 1) {
    if ('code' in cause && typeof cause.code === 'string') return cause.code;
    if (cause instanceof AggregateError) return codeOf(cause.errors[0]);
  }
  return '';
}

function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return 'no response';
  return error.cause instanceof Error && error.cause.message !== '' ? error.cause.message : error.message;
}
