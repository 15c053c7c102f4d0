/**
 * Returns the text as a normalized http or https address, or null if it is none. An address with credentials is
 * refused, because they can disguise the host.
 */
export function webAddress(text: string): string | null {
  if (!URL.canParse(text)) return null;
  const { protocol, username, password, href } = new URL(text);
  return /^https?:$/.test(protocol) && username === '' && password === '' ? href : null;
}
