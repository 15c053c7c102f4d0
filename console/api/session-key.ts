const NAME = 'quorate.key';

/**
 * Returns the login key, or null if there is none. The login key is a random secret that the console creates at login
 * and sends with each request. It is valid only together with the login's cookie, which scripts cannot read.
 */
export function storedKey(): string | null {
  return localStorage.getItem(NAME);
}

export function storeKey(key: string | null): void {
  if (key === null) localStorage.removeItem(NAME);
  else localStorage.setItem(NAME, key);
}

export function createKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(32));
  return `qkey_${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

/** Calls the listener when another tab logs in or out. */
export function onKeyChange(listener: () => void): void {
  addEventListener('storage', ({ key }) => {
    if (key === NAME || key === null) listener();
  });
}
