import type { Mistake } from './mistake.ts';

export const SNAPSHOTS_MISTAKES: readonly Mistake[] = [
  {
    what: 'entries that conflict with a snapshot stay (hashicorp 697)',
    file: 'raft/follower.ts',
    find: 'if (core.log.matches(snapshot.index, snapshot.term)) {',
    replace: 'if (core.log.lastIndex >= snapshot.index) {',
    script: 'snapshot-discards-what-conflicts-with-it',
  },
  {
    what: 'a snapshot deletes the entries after it',
    file: 'raft/follower.ts',
    find: 'if (core.log.matches(snapshot.index, snapshot.term)) {',
    replace: 'if (core.log.lastIndex < 0) {',
    script: 'snapshot-keeps-what-follows-it',
  },
  {
    what: 'a stale snapshot replaces a newer state',
    file: 'raft/follower.ts',
    find: 'if (snapshot.index <= core.commitIndex) {',
    replace: 'if (snapshot.index < 0) {',
    script: 'snapshot-a-stale-one-changes-nothing',
  },
  {
    what: 'appends continue while a snapshot is in progress',
    file: 'raft/progress.ts',
    find: "      case 'snapshot':\n        return false;",
    replace: "      case 'snapshot':\n        return true;",
    script: 'snapshot-nothing-else-is-sent-meanwhile',
  },
  {
    what: 'a snapshot that failed is never tried again',
    file: 'raft/replication.ts',
    find: "    case 'failed':\n      progress.probeFrom(progress.matchIndex + 1);\n      progress.pauseProbe();\n",
    replace: "    case 'failed':\n",
    script: 'snapshot-an-interrupted-one-is-tried-again',
  },
  {
    what: 'a snapshot is sent to a peer that does not respond',
    file: 'raft/replication.ts',
    find: '  if (!isRecentlyActive(core, progress)) {\n    progress.probeFrom',
    replace: '  if (core.tick < 0) {\n    progress.probeFrom',
    script: 'snapshot-none-for-a-silent-peer',
  },
  {
    what: 'a restore that a crash interrupted is forgotten',
    file: 'raft/core.ts',
    find: 'this.#unfinishedRestore = stored.applied < base.index ? base : null;',
    replace: 'this.#unfinishedRestore = null;',
    script: 'snapshot-crash-between-persist-and-restore',
  },
  {
    what: 'entries are returned before the snapshot before them is restored',
    file: 'raft/core.ts',
    find: '    if (this.#applied < this.#handedOut) return [];\n',
    replace: '',
    script: 'snapshot-crash-between-persist-and-restore',
  },
  {
    what: 'the configuration in a snapshot is ignored',
    file: 'raft/log.ts',
    find: '    this.#configurations = [{ index: snapshot.index, configuration: snapshot.configuration }];\n    this.#bytes = 0;',
    replace: '    this.#bytes = 0;',
    script: 'snapshot-brings-the-membership',
  },
  {
    what: 'the term at the base of a compacted log is lost',
    file: 'raft/log.ts',
    find: '    this.#baseTerm = term;',
    replace: '    this.#baseTerm = 0;',
    script: 'compaction-keeps-a-tail',
  },
];
