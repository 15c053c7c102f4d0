import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { LIMITS } from '../../../../src/base/limits.ts';
import { expectOwnOrigin } from './guard.ts';

// Browsers send a cookie to all ports of its host. So the session cookie holds the token in encrypted form. Only pages
// of one origin have the key, which they send as their bearer token. Neither the cookie nor the key is of use alone.

const KEY_START = 'qkey_';
/** A pending login has a cookie and a key of its own, so that neither can pass for a token. */
const PENDING = 'pending';
const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** The maximum number of cookies of one name that are decrypted. A request without a token can have hundreds. */
const TRIED_COOKIES = 8;

type Request = Pick<IncomingMessage, 'headers' | 'socket'>;
type SetCookie = { readonly 'set-cookie': string };

export function isSessionKey(bearer: string | null): bearer is `${typeof KEY_START}${string}` {
  return bearer?.startsWith(KEY_START) === true;
}

/**
 * Returns the token in the cookie of this key, or null if there is none.
 * @throws Rejection `forbidden` for another origin
 */
export function tokenOfSession(key: string, headers: IncomingHttpHeaders): string | null {
  return readCookie(key, headers);
}

/**
 * Returns what `keepPendingLogin` has kept, or null if there is nothing.
 * @throws as `tokenOfSession`
 */
export function pendingLoginOf(key: string, headers: IncomingHttpHeaders): string | null {
  return readCookie(`${PENDING} ${key}`, headers);
}

/** Returns the header that makes the browser keep the state of a login while it is at an identity provider. */
export function keepPendingLogin(request: Request, key: string, text: string): SetCookie {
  const { 'set-cookie': cookie } = keepToken(request, `${PENDING} ${key}`, text);
  return { 'set-cookie': `${cookie}; Max-Age=${LIMITS.loginWaitMs / 1000}` };
}

function readCookie(key: string, headers: IncomingHttpHeaders): string | null {
  expectOwnOrigin(headers);
  const start = `${nameOf(key)}=`;
  // A server on another port can add cookies of the same name, so try several.
  const named = (headers.cookie ?? '').split(/; */).filter((cookie) => cookie.startsWith(start));
  for (const cookie of named.slice(0, TRIED_COOKIES)) {
    const text = decrypt(key, cookie.slice(start.length));
    if (text !== null) return text;
  }
  return null;
}

/** Returns the header that makes the browser keep the token until it is closed. */
export function keepToken(request: Request, key: string, token: string): SetCookie {
  return { 'set-cookie': `${nameOf(key)}=${encrypt(key, token)}; ${attributesOf(request)}` };
}

export function forgetToken(request: Request, key: string): SetCookie {
  return { 'set-cookie': `${nameOf(key)}=; Max-Age=0; ${attributesOf(request)}` };
}

/** Returns the attributes of a cookie. Behind a proxy, only the Origin header shows that the browser uses HTTPS. */
function attributesOf({ headers, socket }: Request): string {
  const isSecure = headers.origin?.startsWith('https:') ?? socket instanceof TLSSocket;
  return `Path=/v1; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
}

/**
 * Returns the name of a login's cookie. Each login has its own, so clusters on one host do not replace each other's.
 */
function nameOf(key: string): string {
  return `quorate-${derive('name', key).toString('hex', 0, 8)}`;
}

function derive(purpose: 'name' | 'cipher', key: string): Buffer {
  return createHash('sha256').update(`${purpose} ${key}`).digest();
}

function encrypt(key: string, token: string): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, derive('cipher', key), nonce);
  return Buffer.concat([nonce, cipher.update(token), cipher.final(), cipher.getAuthTag()]).toString('base64url');
}

function decrypt(key: string, value: string): string | null {
  const bytes = Buffer.from(value, 'base64url');
  try {
    const nonce = bytes.subarray(0, NONCE_BYTES);
    const cipher = createDecipheriv(CIPHER, derive('cipher', key), nonce, { authTagLength: TAG_BYTES });
    cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    return Buffer.concat([cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()]).toString();
  } catch {
    // The cookie was not encrypted with this key, or was changed.
    return null;
  }
}
