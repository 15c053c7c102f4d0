import { decodeJwt, errors, type JWTPayload, jwtVerify, type JWTVerifyGetKey } from 'jose';
import type { IdentityProvider } from '../../../src/access/identity-provider.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isTime } from '../../../src/base/checks.ts';

/** The accepted algorithms. All are asymmetric, because anyone who can check a symmetric token can also sign one. */
const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
const CONTROL_CHARACTER = /\p{Cc}/u;
/** Google documents that its tokens have either name in `iss`. */
const GOOGLE = { issuer: 'https://accounts.google.com', alias: 'accounts.google.com' };

export interface VerifiedIdentity {
  readonly subject: string;
  readonly payload: JWTPayload;
  /** The expiry in milliseconds since 1970. */
  readonly expiresAt: number;
}

/**
 * Returns the issuer that a token claims to be from, without verifying it.
 * @throws Rejection `identityRefused`
 */
export function issuerOf(token: string): string {
  try {
    const { iss } = decodeJwt(token);
    if (typeof iss === 'string') return iss === GOOGLE.alias ? GOOGLE.issuer : iss;
  } catch {
    throw refused('is malformed or truncated: it must be a JSON Web Token with three parts');
  }
  throw refused('names no issuer (iss)');
}

/** @throws Rejection `identityRefused`; what `findKey` throws */
export async function verifyIdentity(
  token: string,
  { name, issuer, audience, login }: IdentityProvider,
  findKey: JWTVerifyGetKey,
  now: number,
): Promise<VerifiedIdentity> {
  const audiences = login === undefined ? [audience] : [audience, login.clientId];
  try {
    const { payload } = await jwtVerify(token, findKey, {
      issuer: issuer === GOOGLE.issuer ? [issuer, GOOGLE.alias] : issuer,
      audience: audiences,
      algorithms: ALGORITHMS,
      clockTolerance: LIMITS.clockDifferenceMs / 1000,
      currentDate: new Date(now),
      requiredClaims: ['sub', 'exp'],
    });
    const { sub: subject, exp = 0, iat = 0 } = payload;
    if (iat * 1000 > now + LIMITS.clockDifferenceMs) throw early('was issued at', iat, now);
    // The library checks only that the subject is present.
    if (typeof subject !== 'string' || subject === '' || CONTROL_CHARACTER.test(subject))
      throw refused('has no valid subject (sub)');
    const expiresAt = Math.floor(exp * 1000);
    if (!isTime(expiresAt)) throw refused('has an invalid exp');
    return { subject, payload, expiresAt };
  } catch (error) {
    throw error instanceof errors.JOSEError ? explain(error, { name, audiences, now }) : error;
  }
}

interface Context {
  readonly name: string;
  readonly audiences: readonly string[];
  readonly now: number;
}

function explain(error: errors.JOSEError, { name, audiences, now }: Context): Rejection {
  if (error instanceof errors.JWTExpired) {
    const { exp = 0 } = error.payload;
    return refused(`expired at ${timeOf(exp)}, and the clock of this node shows ${timeOf(now / 1000)}: get a new one`);
  }
  if (error instanceof errors.JWTClaimValidationFailed) {
    const { claim, payload, reason } = error;
    if (reason === 'missing') return refused(`has no ${claim}`);
    if (claim === 'nbf') return early('is not valid before', payload.nbf ?? 0, now);
    if (claim === 'aud') return refused(`is for another audience (aud): ${audiences.join(' or ')} is accepted`);
    return refused(`has an invalid ${claim}`);
  }
  if (error instanceof errors.JOSEAlgNotAllowed || error instanceof errors.JOSENotSupported) {
    return refused(`must be signed with one of the algorithms ${ALGORITHMS.join(', ')}`);
  }
  if (error instanceof errors.JWKSNoMatchingKey) {
    return refused(`is signed with a key that the identity provider ${name} does not have`);
  }
  if (error instanceof errors.JWSSignatureVerificationFailed) {
    return refused(`was modified or truncated, or the identity provider ${name} did not sign it`);
  }
  if (error instanceof errors.JWKSMultipleMatchingKeys) return refused('does not say which key signed it (kid)');
  return refused('is malformed or truncated');
}

function early(what: string, from: number, now: number): Rejection {
  const clocks = `the clock of this node shows ${timeOf(now / 1000)}`;
  return refused(`${what} ${timeOf(from)}, and ${clocks}: correct the clock that is wrong`);
}

/** @param seconds the seconds since 1970; a token may contain any number */
function timeOf(seconds: number): string {
  const date = new Date(seconds * 1000);
  return Number.isNaN(date.getTime()) ? String(seconds) : date.toISOString();
}

function refused(why: string): Rejection {
  return new Rejection('identityRefused', `the identity token ${why}`);
}
