import { ELECTIONS_MISTAKES } from './elections.ts';
import { MEMBERSHIP_MISTAKES } from './membership.ts';
import type { Mistake } from './mistake.ts';
import { READS_MISTAKES } from './reads.ts';
import { REPLICATION_MISTAKES } from './replication.ts';
import { SNAPSHOTS_MISTAKES } from './snapshots.ts';
import { STORAGE_MISTAKES } from './storage.ts';

export const RAFT_MISTAKES: readonly Mistake[] = [
  ...ELECTIONS_MISTAKES,
  ...READS_MISTAKES,
  ...REPLICATION_MISTAKES,
  ...STORAGE_MISTAKES,
  ...SNAPSHOTS_MISTAKES,
  ...MEMBERSHIP_MISTAKES,
];
