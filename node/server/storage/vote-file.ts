import { z } from 'zod';
import type { NodeId, Term } from '../../../raft/index.ts';
import { readIfPresent, writeDurably } from '../../platform/fs/files.ts';
import { seal, unseal } from './sealed.ts';

/**
 * A second copy of the term and vote. It is needed because LevelDB skips damaged records of its write-ahead log without
 * an error, and voting twice in one term breaks consensus. The file is written after the database, so a file that is
 * newer proves that the database is damaged.
 */
export interface VoteFile {
  read(): Promise<Ballot | null>;
  write(ballot: Ballot): Promise<void>;
}

export interface Ballot {
  readonly term: Term;
  readonly vote: NodeId | null;
}

const ballotSchema = z.strictObject({
  term: z.int().nonnegative(),
  vote: z
    .string()
    .transform((id) => id as NodeId)
    .nullable(),
});

export function voteFileAt(path: string): VoteFile {
  return {
    async read() {
      const bytes = await readIfPresent(path);
      return bytes && unseal(bytes, ballotSchema, 'the vote file');
    },
    write: ({ term, vote }) => writeDurably(path, seal({ term, vote }), 0o600),
  };
}
