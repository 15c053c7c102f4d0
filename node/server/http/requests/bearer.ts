import { Rejection } from '../../../../src/base/errors.ts';

const MAX_LENGTH = 4096;

/** The token in an Authorization header; null when the client sent no credentials. @throws Rejection `unauthenticated` */
export function bearerOf(header: string | undefined): string | null {
  if (header === undefined) return null;
  const match = header.length <= MAX_LENGTH ? /^Bearer +(\S+)$/i.exec(header) : null;
  if (match?.[1] === undefined)
    throw new Rejection('unauthenticated', 'the Authorization header must be a Bearer token');
  return match[1];
}
