import { Registry } from 'prom-client';
import type { Member } from '../../../node/server/member/member.ts';
import { openLookUps } from '../../../node/server/reuse/open-look-ups.ts';
import { JobStore } from '../../../node/server/service/jobs/job-store.ts';
import type { RoleChange } from '../../../raft/effects.ts';
import { type Principal, SYSTEM } from '../../../src/access/auth.ts';
import { assert } from '../../../src/base/errors.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { PROTECTED_LABEL } from '../../../src/jobs/caches.ts';
import { isFinal, type Job } from '../../../src/jobs/job.ts';
import { resultKeyOf } from '../../../src/jobs/reusable-job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { amounts, createGroup, ending, FAILED, groupId, I1, R1, register } from '../../src/builders.ts';
import { call } from '../caller.ts';
import { LOCAL } from '../client.ts';
import type { MemberParts } from '../fleet/sim-member.ts';
import type { Simulation } from '../simulation.ts';
import type { Chance } from '../support/chance.ts';
import { ReuseLedger, SECRET, valueOf } from './reuse-ledger.ts';
import { SimResults } from './sim-results.ts';

const PROJECTS = ['a', 'a', 'a', 'b'];
const SUBMITTERS = 3;
/** The mean times between two submissions of a client, between two disturbances, and of a job's run. */
const SUBMIT_MS = 150;
const DISTURB_MS = 400;
const RUN_MS = 300;
/** After the faults, all jobs must be final within this time. */
const DRAIN_MS = 600_000;

export interface ReusingMember {
  changed(events: readonly ChangeEvent[]): void;
  roleChanged(change: RoleChange): Promise<void>;
}

/**
 * Submits jobs that ask for reuse, and runs those that miss. The leaders' look-ups are real. There are few different
 * jobs, so that equal ones meet while they are cancelled, fail, expire and lose their outputs.
 */
export class ReusingJobs {
  readonly #simulation: Simulation;
  readonly #chance: Chance;
  readonly #ledger: ReuseLedger;
  readonly #results: SimResults;
  #nonce = 0;

  constructor(simulation: Simulation, chance: Chance) {
    this.#simulation = simulation;
    this.#chance = chance;
    this.#ledger = new ReuseLedger(simulation.invariants.reference, simulation.tally);
    this.#results = new SimResults(simulation, chance.fork());
  }

  /** Gives one start of a node the look-ups that it does as the leader. */
  attach({ replica, process, logger }: MemberParts): ReusingMember {
    const noImages = (): never => assert(false, 'simulated jobs have no images') as never;
    const clock = { now: () => replica.state.cluster?.clock ?? 0 } as Member['clock'];
    const lookUps = openLookUps(
      { replica, clock, now: () => clock.now(), logger, registry: new Registry() },
      {
        jobs: new JobStore(replica),
        sealer: { open: (_, sealed) => valueOf(sealed), fingerprint: (_, value) => value },
        images: { find: noImages },
        mirror: { has: noImages, manifest: noImages },
        content: this.#results.contentAt(process),
        store: this.#results.storeAt(process),
        sleep: (ms) => new Promise((resolve) => void process.after(ms, resolve)),
      },
    );
    return {
      changed: (events) => lookUps.changed(events),
      async roleChanged({ role, term }) {
        lookUps.stop();
        if (role !== 'leader') return;
        await replica.barrier().catch(() => undefined);
        if (replica.isLeader && replica.consensus.term === term) lookUps.start();
      },
    };
  }

  async prepare(): Promise<void> {
    const { state } = this.#simulation.invariants.reference;
    while (state.cluster?.level !== LATEST_LEVEL)
      await this.#propose(SYSTEM, { kind: 'raiseLevel', level: LATEST_LEVEL });
    while (state.runners.size === 0) await this.#propose(SYSTEM, register(R1, I1, amounts({ cpuMilli: 1e6 })));
    for (const project of new Set(PROJECTS)) {
      const n = PROJECTS.indexOf(project);
      while (!state.groups.has(groupId(n))) await this.#propose(LOCAL, createGroup(n, { project }));
    }
    while (state.secrets.size < new Set(PROJECTS).size) await this.#setSecret();
  }

  async run(): Promise<void> {
    const simulation = this.#simulation;
    for (let n = 0; n < SUBMITTERS; n += 1) simulation.watch(this.#repeat(SUBMIT_MS, () => this.#submit()));
    await this.#repeat(DISTURB_MS, () => this.#disturb());
  }

  /** After the faults: waits until every job has its result. */
  async drain(): Promise<void> {
    const { loop } = this.#simulation;
    for (const until = loop.now + DRAIN_MS; this.#unfinished().length > 0; await loop.sleep(100)) {
      const [job] = this.#unfinished();
      if (loop.now > until) return this.#simulation.violate('no job waits for ever', `${job?.id} is ${job?.state}`);
    }
  }

  async #repeat(meanMs: number, step: () => Promise<unknown>): Promise<void> {
    while (this.#simulation.phase === 'storm') {
      await this.#simulation.loop.sleep(this.#chance.exponential(meanMs));
      await step();
    }
  }

  async #submit(): Promise<void> {
    const chance = this.#chance;
    const id = this.#simulation.newJobId();
    const project = chance.pick(PROJECTS);
    const candidates = this.#unfinished().filter((job) => job.plan.project === project && !job.spec.inputs);
    const needed = candidates.length > 0 && chance.happens(0.3) ? chance.pick(candidates).id : null;
    const spec: JobSpec = {
      command: [chance.pick(['build', 'check'])],
      project,
      env: { MODE: chance.pick(['debug', 'debug', 'release']) },
      ...(chance.happens(0.4) && { secrets: [SECRET] }),
      group: groupId(PROJECTS.indexOf(project)),
      ...(chance.happens(0.2) && { resourceGroup: 'staging' }),
      labels: { [PROTECTED_LABEL]: String(chance.happens(0.4)) },
      ...(needed !== null && { dependsOn: [{ job: needed }], inputs: { outputsOf: [{ job: needed }] } }),
      retry: { max: 1, on: ['failed'], backoff: { initial: '0s' } },
      reuse: { system: 'sim', maxAge: chance.pick(['1s', '5s', '1h', '1h']), fresh: chance.happens(0.05) },
    };
    // A key of the group makes it the job of a pipeline, which is trusted only if its ref is protected.
    const idempotency = { key: id, bodyHash: id };
    this.#simulation.watch(this.#runIfMissed(id));
    await this.#propose(LOCAL, { kind: 'submit', id, spec, placement: null, idempotency, keyScope: 'group' });
  }

  /** Does the work of the scheduler and of a runner for one job. */
  async #runIfMissed(id: Job['id']): Promise<void> {
    const { loop } = this.#simulation;
    while (this.#simulation.phase !== 'over') {
      await loop.sleep(this.#chance.exponential(RUN_MS / 3));
      const job = this.#ledger.jobs.get(id);
      if (job !== undefined && isFinal(job)) return;
      if (job === undefined) await loop.sleep(RUN_MS);
      else if (job.state === 'waiting' && job.why === 'backoff') await this.#propose(SYSTEM, { kind: 'clock' });
      else if (job.state === 'assigned') await this.#runAttempt(job, job.current.attempt);
      else if (job.state === 'queued') {
        const placement = { runner: R1, incarnation: I1 };
        await this.#propose(SYSTEM, { kind: 'assign', job: id, attempt: job.past.length + 1, placement });
      }
    }
  }

  async #runAttempt(job: Job, attempt: number): Promise<void> {
    const rootDigest = this.#ledger.outputsOf(job);
    const startedAt = this.#simulation.invariants.reference.state.cluster?.clock ?? 0;
    await this.#simulation.loop.sleep(this.#chance.exponential(RUN_MS));
    const success = ending({ outputs: { rootDigest, entries: 1, bytes: 1 } });
    const end = { ...(this.#chance.happens(0.1) ? FAILED : success), silent: true } as const;
    this.#results.outputs.add(rootDigest);
    this.#ledger.evictedAfter.delete(rootDigest);
    const times = { startedAt, endedAt: startedAt + 1 };
    await this.#propose(SYSTEM, { kind: 'ended', job: job.id, attempt, incarnation: I1, ...times, end });
  }

  async #disturb(): Promise<unknown> {
    const { faults, invariants } = this.#simulation;
    const { outputs, entries } = this.#results;
    const chance = this.#chance;
    const kind = chance.pick([
      'cancel',
      'cancel',
      'enter',
      'secret',
      'evict outputs',
      'evict entry',
      'discard',
    ] as const);
    const [job] = chance.shuffled(this.#unfinished());
    faults.add(`reuse: ${kind}`);
    switch (kind) {
      case 'cancel':
        return job && (await this.#propose(LOCAL, { kind: 'cancel', job: job.id, mode: 'any' }));
      case 'enter':
        return job && (await this.#enter(job));
      case 'secret':
        return await this.#setSecret();
      case 'evict outputs':
        for (const root of outputs) {
          if (chance.happens(0.3) && outputs.delete(root))
            this.#ledger.evictedAfter.set(root, invariants.reference.last);
        }
        return;
      case 'evict entry':
        return entries.size > 0 && entries.delete(chance.pick([...entries.keys()]));
      case 'discard':
        return await this.#propose(LOCAL, { kind: 'discardBuildCache', project: chance.pick(PROJECTS) });
    }
  }

  /** A client gets into a job only after the taint is committed, and only while the job still runs. */
  async #enter(job: Job): Promise<void> {
    if (job.state !== 'assigned' || resultKeyOf(job) === undefined) return;
    const isTainted = await this.#propose(SYSTEM, { kind: 'taintResult', job: job.id });
    if (isTainted && this.#ledger.jobs.get(job.id)?.state === 'assigned') this.#ledger.entered.add(job.id);
  }

  async #setSecret(): Promise<void> {
    this.#nonce += 1;
    const sealed = `${this.#chance.pick(['one', 'two'])}:${this.#nonce}`;
    await this.#propose(LOCAL, { kind: 'setSecret', project: this.#chance.pick(PROJECTS), name: SECRET, sealed });
  }

  #unfinished(): readonly Job[] {
    return [...this.#simulation.invariants.reference.state.jobs.values()].filter(
      ({ spec }) => spec.reuse !== undefined,
    );
  }

  /** @returns whether the command is known to have succeeded */
  async #propose(by: Principal, command: Command): Promise<boolean> {
    const simulation = this.#simulation;
    const parts = { loop: simulation.loop, chance: this.#chance };
    const outcome = await call(parts, simulation.anyMachine(this.#chance), (replica) => replica.propose(by, [command]));
    const [result] = outcome.kind === 'answered' ? outcome.value : [];
    assert(result?.ok !== false || result.code !== 'invalidRequest', `${command.kind}: ${JSON.stringify(result)}`);
    return result?.ok === true;
  }
}
