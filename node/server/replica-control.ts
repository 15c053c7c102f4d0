import type { Logger } from 'pino';
import { jobPrincipalId } from '../../src/access/auth.ts';
import { TIMED_OUT, withTimeout } from '../../src/async/with-timeout.ts';
import { assert } from '../../src/base/errors.ts';
import type { Incarnation, NodeId } from '../../src/base/ids.ts';
import { parseName } from '../../src/content/cas/digest.ts';
import { CACHE_SPACE, findName, nameKey } from '../../src/content/content-name.ts';
import { nameOfImage } from '../../src/content/images/repository.ts';
import { ZERO } from '../../src/resources/resources.ts';
import { type ClusterState, liveJobsOn, memoryRuleOf } from '../../src/state/index.ts';
import { clusterHas, levelOf } from '../../src/state/tables/cluster-level.ts';
import type { Assignments, CacheNames, EndedEvent, ImageNames, LeaseClient, ReportSink } from '../worker/index.ts';
import type { TimingConfig } from './config/config.ts';
import type { DurableEnds } from './logs/durable-ends.ts';
import type { Member } from './member/member.ts';
import { type Renewal, renewAtLeader } from './p2p/dispatch-messages.ts';
import { AttemptReports, type EndedReport, proposeDirectly } from './replica/attempt-reports.ts';
import { CLUSTER_IDENTITY, NameUses } from './replica/name-uses.ts';
import type { Replica } from './replica/replica.ts';
import type { StateAccess } from './replica/state-access.ts';

// The parts of `Control` for the worker of a member, which reads the replica and proposes to it.

/**
 * Jobs with at most this mean duration get `many` successors, because even a long chain of them ends before its last
 * job would be handed back.
 */
const VERY_SHORT_MS = 3;

/**
 * The number of tries within one renewal interval. Frequent tries let a renewal succeed even if there is a leader only
 * briefly between two elections.
 */
const TRIES_PER_RENEWAL = 10;

type LeaseTiming = Pick<TimingConfig, 'lostAfterMs'>;

export function assignmentsOf(replica: Pick<Replica, 'state' | 'barrier'>, runner: NodeId): Assignments {
  return {
    list: () => liveJobsOn(replica.state, runner),
    count: () => replica.state.allocations.get(runner)?.jobs.size ?? 0,
    job: (id) => replica.state.jobs.get(id),
    successorOf: (id) => replica.state.successors.get(id),
    pauseReason: () => replica.state.runners.get(runner)?.paused?.reason ?? null,
    memoryRule: (queue) => memoryRuleOf(replica.state, queue),
    level: () => levelOf(replica.state),
    catchUp: () => replica.barrier(),
  };
}

export function reportsTo(
  replica: Pick<Replica, 'state' | 'propose' | 'barrier'>,
  runner: NodeId,
  { lostAfterMs }: LeaseTiming,
  logs?: Pick<DurableEnds, 'withLogs'>,
): ReportSink {
  const propose = proposeDirectly(replica);
  const attempts = new AttemptReports({ replica, propose, ends: logs });
  return {
    async register({ ended, ...offer }) {
      // A member that still fetches a snapshot would be assigned jobs that it cannot see, and would lose them.
      await replica.barrier();
      const lease = clusterHas(replica.state, 'leasePerMember') && { lostAfterMs };
      const [result] = await propose([
        { kind: 'registerRunner', runner, ...offer, ...lease, ...(ended.length > 0 && { ended }) },
      ]);
      assert(result !== undefined, 'each command has a result');
      return result;
    },
    async stop(incarnation, what) {
      const known = replica.state.runners.get(runner);
      if (clusterHas(replica.state, 'stoppedRunners')) await propose([{ kind: 'stopRunner', runner, incarnation }]);
      else if (what === 'machine' && known?.incarnation === incarnation && known.state !== 'lost') {
        // Lower levels lack `stopRunner`, so register the runner without resources. The incarnation is checked above,
        // because this would undo a newer registration.
        await propose([{ kind: 'registerRunner', runner, incarnation, total: ZERO, labels: known.labels }]);
      }
    },
    started: (starts) =>
      attempts.started(starts.map(({ job, attempt, incarnation, at }) => ({ job, attempt, incarnation, at }))),
    ended(ends, wanted) {
      const ahead = wanted === 'some' && meanDurationMs(ends) <= VERY_SHORT_MS ? 'many' : wanted;
      return attempts.ended(ends.map(toEndReport), { runner, ahead, random: Math.random });
    },
    async handBack(jobs) {
      await attempts.handBack(jobs.map(({ id, index }) => ({ job: id, index })));
    },
  };
}

/**
 * Copies only the known fields of an event, and so drops others such as `via`. The event may come from an outcome file,
 * which is read unchecked.
 */
function toEndReport({ job, attempt, incarnation, startedAt, endedAt, end }: EndedEvent): EndedReport {
  return { job, attempt, incarnation, startedAt, endedAt, end };
}

function meanDurationMs(ends: readonly EndedEvent[]): number {
  return ends.reduce((sum, { startedAt, endedAt }) => sum + endedAt - (startedAt ?? endedAt), 0) / ends.length;
}

/**
 * Returns the lease of this member's runner, which is renewed at the leader.
 * @param renewHere renews the lease while this node is the leader
 */
export function leaseAtLeader(
  { self, replica, network, logger }: Member,
  renewHere: (incarnation: Incarnation) => Renewal,
  { lostAfterMs }: LeaseTiming,
): LeaseClient {
  return {
    async renew(incarnation, timeoutMs) {
      const decided = Promise.withResolvers<'renewed' | 'unknown'>();
      // A leader that hangs is not asked twice, and does not delay the request to the next one.
      const asked = new Set<NodeId | null>();
      const ask = async (leader: NodeId | null): Promise<void> => {
        asked.add(leader);
        const at = { self, network, logger, leader, renewHere: () => renewHere(incarnation) };
        const answer = await renewAtLeader(at, { runner: self, incarnation, lostAfterMs }, { timeoutMs });
        asked.delete(leader);
        if (answer !== 'notLeader') decided.resolve(answer);
      };
      for (let tries = 0; tries < TRIES_PER_RENEWAL; tries += 1) {
        if (!asked.has(replica.leader)) void ask(replica.leader);
        const answer = await withTimeout(decided.promise, timeoutMs / TRIES_PER_RENEWAL);
        if (answer !== TIMED_OUT) return answer;
      }
      return 'unreachable';
    },
    // The lease cannot expire only while this node is the sole member. A removed node does not count as that, because
    // the others may give its jobs to another runner.
    canExpire() {
      const { voters, outgoing, learners } = replica.consensus.configuration;
      return voters.length !== 1 || voters[0] !== self || outgoing.length > 0 || learners.length > 0;
    },
  };
}

export function cacheNamesIn(state: StateAccess, logger: Logger): CacheNames {
  const uses = new NameUses(state, logger);
  return {
    // A job is assigned after the jobs before it have stored their caches, so this replica has them.
    find: (project, wanted) => state.read('stale', ({ names }) => findName(names.in(CACHE_SPACE, project), wanted)),
    set(cache, job) {
      const set = [{ space: CACHE_SPACE, ...cache, content: 'tree', parts: [], attributes: {} } as const];
      const command = { kind: 'changeNames', set, deleted: [], owner: jobPrincipalId(job) } as const;
      return state.propose(CLUSTER_IDENTITY, command, () => undefined);
    },
    recordUse: (cache) => uses.record(CLUSTER_IDENTITY, cache),
  };
}

export function imageNamesIn(
  replica: { readonly state: Pick<ClusterState, 'names' | 'projects'> },
  uses: Pick<NameUses, 'recordImage'>,
): ImageNames {
  return {
    async find(repository, reference) {
      const { state } = replica;
      const found = state.names.get(nameKey(nameOfImage(repository, reference)));
      if (found === undefined)
        return { manifest: null, hasRepository: state.names.images.has(repository.project, repository.path) };
      uses.recordImage(state, found);
      return { manifest: parseName(found.digest), hasRepository: true };
    },
  };
}
