import type { CallerView } from '../../src/api/views/token-view.ts';
import { setRights } from './rights.ts';

let user: CallerView = { id: null, name: '', scopes: [], grants: [], defaultProject: 'default', expiresAt: null };

/** Called before the first page is shown. */
export function setUser(caller: CallerView): void {
  user = caller;
  setRights(caller);
}

/** Its `id` is that of its token; null where the cluster needs no login. */
export function currentUser(): CallerView {
  return user;
}

/** The project of requests that name none. */
export function defaultProject(): string {
  return user.defaultProject;
}
