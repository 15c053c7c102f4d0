import type { Mutation } from '../support/mutant.ts';

/** A mistake that somebody made once, here or elsewhere, as a change of the sources. */
export interface Mistake {
  readonly name: string;
  readonly mutations: readonly Mutation[];
}

/** A mistake whose test also checks which invariant it breaks. */
export interface ExplainedMistake extends Mistake {
  readonly breaks: string;
}

export function breaking(invariant: string, ...mistakes: readonly Mistake[]): readonly ExplainedMistake[] {
  return mistakes.map((one) => ({ ...one, breaks: invariant }));
}

export function mistake(name: string, file: string, find: string, replace: string): Mistake {
  return { name, mutations: [{ file, find, replace }] };
}

/** What the simulator must find: `scripts/sim --mutants` shows that it does. */
export const MISTAKES: readonly Mistake[] = [
  mistake('vote sent before it is durable', 'raft/voting.ts', 'core.sendWhenDurable({', 'core.send({'),
  mistake(
    'a vote requested before the own one is durable',
    'raft/candidate.ts',
    'else core.sendWhenDurable({ ...request, ...envelope });',
    'else core.send({ ...request, ...envelope });',
  ),
  mistake(
    'an election won by the new half of a joint configuration',
    'raft/quorum.ts',
    'if (configuration.outgoing.length > 0) results.push(countHalf(configuration.outgoing, votes));',
    '',
  ),
  mistake(
    'a commit by the new half of a joint configuration',
    'raft/quorum.ts',
    'return Math.min(reached, reachedByMajority(configuration.outgoing, valueOf));',
    'return reached;',
  ),
  mistake(
    'vote left out of the hard state',
    'raft/core.ts',
    'const hardState = { term: this.#term, vote: this.#vote, commit: this.#commitIndex };',
    'const hardState = { term: this.#term, vote: null, commit: this.#commitIndex };',
  ),
  mistake(
    'vote for a candidate whose log is behind',
    'raft/voting.ts',
    'return core.log.isCoveredBy(request.lastLogIndex, request.lastLogTerm);',
    'return request.lastLogIndex >= 0;',
  ),
  mistake('append acknowledged before it is durable', 'raft/follower.ts', 'core.sendWhenDurable({', 'core.send({'),
  mistake(
    'own log counted before it is durable',
    'raft/leader.ts',
    'if (voter === core.id) return core.durability.stableIndex;',
    'if (voter === core.id) return core.log.lastIndex;',
  ),
  mistake(
    'entries of an older term committed by counting (figure 8)',
    'raft/leader.ts',
    'if (reached <= before || log.termAt(reached) !== core.term) return;',
    'if (reached <= before) return;',
  ),
  mistake(
    'half of an even number counted as a majority',
    'raft/quorum.ts',
    'values[Math.floor(values.length / 2)]',
    'values[Math.floor((values.length - 1) / 2)]',
  ),
  mistake(
    'acknowledgements of a former session counted',
    'raft/replication.ts',
    "if (progress.updateSession(response.session, ANY_TICK, core.tick) === 'outdated') return;",
    'progress.updateSession(response.session, ANY_TICK, core.tick);',
  ),
  mistake(
    'a completed write counted for entries that were rewritten since (ABA)',
    'raft/durability.ts',
    'for (const write of this.#inFlight) if (write.claim !== null) write.claim = Math.min(write.claim, from - 1);',
    '',
  ),
  mistake(
    'commit taken over for entries that this leader has not confirmed',
    'raft/follower.ts',
    'core.commitTo(Math.min(leaderCommit, Math.max(core.verifiedIndex, core.commitIndex)));',
    'core.commitTo(Math.min(leaderCommit, core.log.lastIndex));',
  ),
  mistake(
    'a snapshot keeps entries that conflict with it',
    'raft/follower.ts',
    'if (core.log.matches(snapshot.index, snapshot.term)) {',
    'if (core.log.lastIndex >= snapshot.index) {',
  ),
  mistake(
    'a membership change before a commit in the term',
    'raft/leader.ts',
    "if (core.commitIndex < lead.firstIndexOfTerm) return 'noCommitInTerm';",
    '',
  ),
  mistake(
    'two membership changes at once',
    'raft/leader.ts',
    "if (configurationIndex > core.commitIndex || isJoint(configuration)) return 'changeInProgress';",
    "if (isJoint(configuration)) return 'changeInProgress';",
  ),
  mistake(
    'a read answered without confirming leadership',
    'raft/reading.ts',
    "if (commitIndex !== null && core.options.reads === 'lease' && holdsLease(core, lead)) {",
    'if (commitIndex !== null) {',
  ),
  mistake(
    'a lease kept after a stall',
    'raft/reading.ts',
    'return start >= core.stalledTick && core.tick - start',
    'return core.tick - start',
  ),
  mistake(
    'a stall noticed only at the next tick',
    'node/server/replica/raft-loop.ts',
    'this.#watch?.hasLostTime(this.#dependencies.runtime.now()) === true',
    'input.kind === "tick"',
  ),
  mistake(
    'a read before a commit in the term',
    'raft/reading.ts',
    'return core.commitIndex >= lead.firstIndexOfTerm ? core.commitIndex : null;',
    'return lead.firstIndexOfTerm > 0 ? core.commitIndex : null;',
  ),
  mistake(
    'a read answered before its index is applied',
    'node/server/replica/replica.ts',
    'waitForApplied: (index) => this.#applier.waitFor(index),',
    'waitForApplied: async () => undefined,',
  ),
  mistake(
    'a read joins a confirmation round that started before it',
    'node/server/replica/reader.ts',
    'const round = this.#next;\n    if (round.waiters',
    'const round = this.#current?.round ?? this.#next;\n    if (round.waiters',
  ),
  mistake(
    'messages sent before the write that they wait for',
    'node/server/replica/raft-loop.ts',
    '      await this.#dependencies.log.persist(request);',
    '      for (const message of request.messages) this.#send(message);\n      await this.#dependencies.log.persist(request);',
  ),
  mistake(
    'a failed sync treated as successful',
    'node/server/replica/raft-loop.ts',
    'if (!this.#stopped) this.#listener.fatal(fault);',
    "if (!this.#stopped) this.step({ kind: 'persisted', seq: request.seq });",
  ),
  mistake(
    'the log compacted before the state is durable',
    'node/server/replica/compactor.ts',
    'const durable = await applier.flush();',
    'const durable = applier.applied;',
  ),
  mistake(
    'the applied index written before its effects',
    'node/server/replica/applier.ts',
    '      await store.write(changes, index);',
    '      await store.write([], index);\n      await store.write(changes, index);',
  ),
  mistake(
    'entries applied before they are committed',
    'raft/core.ts',
    'const upTo = Math.min(this.#commitIndex, this.durability.stableIndex);',
    'const upTo = this.durability.stableIndex;',
  ),
  {
    name: 'clients answered when the entry is in the log, before it is committed',
    mutations: [
      {
        file: 'node/server/replica/proposer.ts',
        find: 'import { encodeProposal, packEntry,',
        replace: "import { decodeProposal } from '../../../src/state/codec.ts';\nimport { encodeProposal, packEntry,",
      },
      {
        file: 'node/server/replica/proposer.ts',
        find: 'if (pending !== undefined) pending.repeatAt = Infinity;',
        replace: `pending?.resolve(decodeProposal(pending.bytes).commands.map((command) =>
          command.kind === 'submit' ? { ok: true, job: command.id } : { ok: true }));`,
      },
    ],
  },
  mistake(
    'results delivered by sequence number alone, ignoring the origin',
    'node/server/replica/proposer.ts',
    'if (outcome.origin !== this.#origin) return;',
    '',
  ),
  mistake(
    'a repeated proposal applied again',
    'src/state/repeats.ts',
    "if (!hasNumber(record.applied, sequence)) return 'new';",
    "if (sequence > 0) return 'new';",
  ),
  mistake(
    'a snapshot installed without the proposals that it has seen',
    'src/state/loading.ts',
    'loadRow(state, state.tables',
    "if (record.table !== 'proposer') loadRow(state, state.tables",
  ),
  mistake(
    'a state that depends on the time of the machine',
    'src/state/apply.ts',
    'const at = Math.max(proposed, cluster.clock);',
    'const at = Math.max(proposed, cluster.clock, Date.now() * 1000);',
  ),
  mistake(
    'the loss of a worker passed on to the next leader',
    'node/server/leader/leases.ts',
    "propose(SYSTEM, batch, 'thisTerm')",
    'propose(SYSTEM, batch)',
  ),
  mistake(
    'a worker told that its lease is renewed without an answer of the leader',
    'node/server/leader/lease-batcher.ts',
    "? answer : 'unreachable'",
    "? answer : 'renewed'",
  ),
  mistake(
    'a renewal that does not extend the lease at the leader',
    'node/server/leader/leases.ts',
    'this.#grant(record, lostAfterMs ?? this.#lostAfterOf(record));',
    '',
  ),
];

/** The seeds with reuse find these. */
export const REUSE_MISTAKES: readonly ExplainedMistake[] = [
  ...breaking(
    'a hit has the outputs of its inputs',
    mistake(
      'a result kept after its secret has changed',
      'src/state/jobs/result-keys.ts',
      '? job : tainted(job)',
      '? job : job',
    ),
  ),
  ...breaking(
    'no result is older than maxAge',
    mistake(
      'a result that never expires',
      'node/server/reuse/result-search.ts',
      '> maxAgeMsOf(job.spec)',
      '> Infinity',
    ),
  ),
  ...breaking(
    'evicted outputs are a miss',
    mistake('a hit without outputs', 'node/server/reuse/result-search.ts', "return 'evicted';", ';'),
  ),
  ...breaking(
    'no job waits for ever',
    mistake(
      'a new leader that forgets waiting jobs',
      'node/server/reuse/look-ups.ts',
      '.filter(waitsForLookUp)',
      '.take(0)',
    ),
  ),
];
