import { Fault } from '../../../src/base/errors.ts';
import { isCorrupt } from '../../platform/leveldb/check-database.ts';

const MANUAL = 'docs/operations/recovery.md#damaged-data';
const RESTORE = 'A cluster of one needs a backup: `quorate restore`.';

/** How an operator repairs each part of a data folder. */
const REPAIRS = {
  rejoin:
    'If the other voters have a majority, `quorate rejoin` with a join token lets this node fetch their data as a ' +
    `new node. ${RESTORE}`,
  replace: `Move the data folder away, join as a new node, and \`quorate cluster remove\` the old one. ${RESTORE}`,
  restart: 'Start the node again, and it rebuilds this data.',
  removeFile: 'Remove the file, and start the node with its addresses.',
} as const;

/** Adds the repair to a Fault `corrupt` that does not name one yet. Other errors are returned unchanged. */
export function withRepair<Thrown>(error: Thrown, repair: keyof typeof REPAIRS = 'rejoin'): Thrown | Fault {
  if (!isCorrupt(error) || error.message.includes(MANUAL)) return error;
  return new Fault('corrupt', `${error.message}. ${REPAIRS[repair]} See ${MANUAL}`, { cause: error });
}
