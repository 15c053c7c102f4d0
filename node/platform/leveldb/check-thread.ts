import { connectToParent } from '../threads/thread-calls.ts';
import { checkWhileOpen } from './check-database.ts';
import type { CheckThread } from './database-watch.ts';

/** This is the entry file of the thread of a `DatabaseWatch`. */

connectToParent().serve<CheckThread>({ checkWhileOpen });
