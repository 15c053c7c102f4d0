import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * Returns the default data folder. It follows the XDG base directories for state, so it does not depend on the current
 * directory.
 */
export function defaultDataDir(env: Readonly<Record<string, string | undefined>>): string {
  const state = env['XDG_STATE_HOME'] ?? '';
  return join(state.startsWith('/') ? state : join(homedir(), '.local', 'state'), 'quorate');
}
