import type { StateAccess } from '../../../node/server/index.ts';
import type { Identity } from '../../../src/access/auth.ts';
import type { Command } from '../../../src/state/index.ts';
import { type InvocationView, toInvocationView } from '../api/invocation-view.ts';
import { continuedInvocation } from '../state/commands.ts';

/** What a build tool reported, up to the event `events.last`; `after` is the last event that was known before. */
type InvocationNote = Omit<Extract<Command, { readonly kind: 'noteInvocation' }>, 'kind'>;

/** The calls from the service for build events, which runs in the blob thread, to the replicated state. */
export interface InvocationCalls {
  /** Returns the invocation that events with this id and project are added to, or null if they begin a new one. */
  find(id: string, project: string): Promise<InvocationView | null>;
  /** Records further events of an invocation. Rejects with `conflict` unless they continue its known events. */
  note(identity: Identity, note: InvocationNote): Promise<void>;
}

export function invocationCalls(state: StateAccess): InvocationCalls {
  return {
    async find(id, project) {
      const found = await state.read('linearizable', (now) => continuedInvocation(now, { id, project }));
      return found === undefined ? null : toInvocationView(found);
    },
    note: (identity, note) => state.propose(identity, { kind: 'noteInvocation', ...note }, () => undefined),
  };
}
