/** Replacements for functions that Node 20 and 22, or pages without TLS, do not have. */

/**
 * Decodes base64.
 * @throws SyntaxError if the text is not base64
 */
export function decodeBase64(text: string): Uint8Array {
  const { fromBase64 } = Uint8Array as Partial<typeof Uint8Array>;
  if (fromBase64 !== undefined) return fromBase64.call(Uint8Array, text);
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/**
 * Returns 128 random bits in hex. `crypto.randomUUID` exists only in pages that came over TLS or from the same machine.
 */
export function randomKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
