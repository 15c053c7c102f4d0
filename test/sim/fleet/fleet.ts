import { SYSTEM } from '../../../src/access/auth.ts';
import { workerIdOf } from '../../../src/access/worker-credential.ts';
import type { Incarnation, NodeId, TokenId } from '../../../src/base/ids.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { call } from '../caller.ts';
import { LOCAL } from '../client.ts';
import type { Simulation } from '../simulation.ts';
import type { Chance } from '../support/chance.ts';
import { AttemptLedger } from './attempt-ledger.ts';
import { FLEET_TIMES } from './fleet-times.ts';
import { type MemberParts, SimMember } from './sim-member.ts';
import { SimWorker } from './sim-worker.ts';

const WORKERS = 4;
const POOL_TOKEN = 'pool' as TokenId;
/** Mean time between two faults of workers, and until one that has ended is started again. */
const FAULT_MS = 600;
const DOWN_MS = 2_000;
const FAULTS = ['cut', 'cut', 'cut', 'partition', 'partition', 'partitionOfAll', 'pause', 'kill', 'end'] as const;
/** After the faults, all jobs must be final within this time. */
const DRAIN_MS = 600_000;

/** The workers of a run, their faults, and the members' side of their sessions. */
export class Fleet {
  readonly #simulation: Simulation;
  readonly #chance: Chance;
  readonly #ledger: AttemptLedger;
  readonly #members = new Map<NodeId, SimMember>();
  readonly #workers = new Set<SimWorker>();
  #names = 0;
  #isOver = false;

  constructor(simulation: Simulation, chance: Chance) {
    this.#simulation = simulation;
    this.#chance = chance;
    this.#ledger = new AttemptLedger(simulation.tally);
    simulation.invariants.reference.observe((events) => this.#ledger.committed(events));
  }

  attach(parts: MemberParts): SimMember {
    const member = new SimMember(parts, () => this.#mayIsolate(parts.end.self));
    this.#members.set(parts.end.self, member);
    if (this.#isOver) member.retire();
    return member;
  }

  /** Raises the level of the cluster, and creates the token of a pool. */
  async prepare(): Promise<void> {
    const { state } = this.#simulation.invariants.reference;
    const token = { id: POOL_TOKEN, name: 'pool', hash: 'hash', scopes: [], expiresAt: null, workers: { pool: 'sim' } };
    while (!state.tokens.has(POOL_TOKEN)) {
      for (const level of [2, 3]) await this.#propose({ kind: 'raiseLevel', level });
      await this.#propose({ kind: 'createToken', ...token });
    }
  }

  async run(): Promise<void> {
    const simulation = this.#simulation;
    for (let n = 0; n < WORKERS; n += 1) simulation.watch(this.#keepOneRunning());
    for (;;) {
      await simulation.loop.sleep(this.#chance.exponential(FAULT_MS));
      if (simulation.phase !== 'storm') return;
      if (this.#workers.size > 0) this.#strike(this.#chance.pick(FAULTS), this.#chance.pick([...this.#workers]));
    }
  }

  /** After the faults: waits until every job has its result, and then ends all activity. */
  async drain(): Promise<void> {
    const { loop, invariants } = this.#simulation;
    const { jobs } = invariants.reference.state;
    for (const until = loop.now + DRAIN_MS; jobs.size > 0; await loop.sleep(100)) {
      if (loop.now < until) continue;
      const [job] = jobs.values();
      return this.#simulation.violate('no job is lost', `${jobs.size} have no result: ${job?.id} is ${job?.state}`);
    }
    this.#isOver = true;
    for (const { process } of this.#workers) process.die();
    for (const member of this.#members.values()) member.retire();
  }

  #strike(fault: (typeof FAULTS)[number], worker: SimWorker): void {
    const { loop, faults, trace } = this.#simulation;
    const forMs = this.#chance.between(0.1, 1.5) * FLEET_TIMES.lostAfterMs;
    faults.add(`worker: ${fault}`);
    trace.note(`fault: ${fault} ${worker.id} (${worker.incarnation})`);
    switch (fault) {
      case 'cut':
        return worker.cutSession();
      case 'partition':
      case 'partitionOfAll':
        for (const each of fault === 'partition' ? [worker] : this.#workers) each.partitionedUntil = loop.now + forMs;
        return;
      case 'pause':
        worker.process.pause();
        return loop.in(forMs, null, () => worker.process.goOn());
      case 'kill':
        return worker.process.die();
      case 'end':
        return loop.in(0, worker.process, () => this.#simulation.watch(worker.endAsPlanned()));
    }
  }

  /** The workers that a leader is about to declare lost return, and renew their leases at its successor. */
  #mayIsolate(leader: NodeId): void {
    const { phase, loop, network, machines, faults, trace } = this.#simulation;
    if (phase !== 'storm' || !this.#chance.happens(0.4)) return;
    faults.add('worker: return while the leader that loses it is isolated');
    trace.note(`fault: ${leader} is isolated while it proposes a loss`);
    for (const { id } of machines) {
      network.cut(leader, id);
      network.cut(id, leader);
    }
    for (const worker of this.#workers) worker.partitionedUntil = 0;
    loop.in(this.#chance.between(0.2, 1) * FLEET_TIMES.lostAfterMs, null, () => network.joinLinks());
  }

  /** A machine mostly returns with its old id, also after it has left. It gets a new one when that is refused. */
  async #keepOneRunning(): Promise<void> {
    const simulation = this.#simulation;
    const { loop, trace } = simulation;
    let id = await this.#admit();
    for (let isKnownToHaveLeft = false; !this.#isOver;) {
      this.#names += 1;
      const parts = { simulation, chance: this.#chance.fork(), ledger: this.#ledger, pickMember: () => this.#pick() };
      const worker: SimWorker = new SimWorker(parts, id, `i${this.#names}` as Incarnation);
      trace.note(`${id} (${worker.incarnation}) starts`);
      this.#ledger.add(worker);
      this.#workers.add(worker);
      worker.start();
      while (worker.process.life !== 'dead') await loop.sleep(100);
      this.#workers.delete(worker);
      await loop.sleep(this.#chance.exponential(worker.hasLeft ? DOWN_MS / 10 : DOWN_MS));
      const isReplaced: boolean = (worker.hasLeft && isKnownToHaveLeft) || this.#chance.happens(0.3);
      if (isReplaced) id = await this.#admit();
      else simulation.faults.add('worker: return with an old id');
      isKnownToHaveLeft = worker.hasLeft && !isReplaced;
    }
  }

  async #admit(): Promise<NodeId> {
    this.#names += 1;
    const hash = `h${this.#names}`;
    const { workerCredentials } = this.#simulation.invariants.reference.state;
    while (!workerCredentials.has(workerIdOf(hash)) && !this.#isOver)
      await this.#propose({ kind: 'admitWorker', token: POOL_TOKEN, hash, name: hash });
    return workerIdOf(hash);
  }

  /** Often the member that is furthest behind. */
  #pick(): SimMember | null {
    const appliedAt = ({ parts }: SimMember): number => parts.replica.applier.applied;
    const up = [...this.#members.values()].filter((one) => one.parts.process.life !== 'dead' && appliedAt(one) > 0);
    if (up.length === 0) return null;
    if (this.#chance.happens(0.8)) return this.#chance.pick(up);
    return up.reduce((last, member) => (appliedAt(member) < appliedAt(last) ? member : last));
  }

  async #propose(command: Command): Promise<void> {
    const simulation = this.#simulation;
    const by = command.kind === 'createToken' ? LOCAL : SYSTEM;
    const parts = { loop: simulation.loop, chance: this.#chance };
    await call(parts, simulation.anyMachine(this.#chance), (replica) => replica.propose(by, [command]));
  }
}
