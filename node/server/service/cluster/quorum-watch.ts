import type { Registry } from 'prom-client';
import { type WarningView, warningView } from '../../../../src/api/views/cluster-view.ts';
import type { Member } from '../../member/member.ts';
import { collectedMetrics } from '../../observability/collected-metrics.ts';
import type { MemberReport } from '../../p2p/dispatch-messages.ts';
import { memberPicture } from './cluster-view.ts';
import { clusterWarnings, faultTolerance, type MemberPicture } from './cluster-warnings.ts';
import { every, type Repeating } from '../../../platform/every.ts';

const REVIEW_MS = 1_000;
/**
 * The number of consecutive checks that must find a warning before it is logged. Brief ones, as after a restart or an
 * election, resolve themselves.
 */
const REVIEWS_BEFORE_WARNING = 3;

/** Logs each warning about the quorum once when it appears; the metrics always have the current values. */
export class QuorumWatch {
  readonly #member: Member;
  readonly #members: () => MemberPicture;
  /**
   * Returns the role of this node. Only the leader and nodes without a leader warn. A leaving node does not, because it
   * has no leader as soon as the others have removed it.
   */
  readonly #role: () => 'leads' | 'follows' | 'leaderless' | 'leaves';
  readonly #seen = new Map<string, { readonly warning: WarningView; readonly times: number }>();
  readonly #reported = new Map<string, WarningView>();
  #timer: Repeating | null = null;

  constructor(member: Member, members: () => MemberPicture, role: () => 'leads' | 'follows' | 'leaderless' | 'leaves') {
    this.#member = member;
    this.#members = members;
    this.#role = role;
    registerGauges(member.registry, members);
  }

  start(): void {
    this.#timer ??= every(REVIEW_MS, () => this.review());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
  }

  review(): void {
    if (this.#role() === 'follows' || this.#role() === 'leaves') {
      this.#seen.clear();
      this.#reported.clear();
      return;
    }
    const now = new Map(clusterWarnings(this.#members()).map((warning) => [warningKey(warning), warning]));
    this.#clearResolved(now);
    for (const [key, warning] of now) this.#see(key, warning);
  }

  #see(key: string, warning: WarningView): void {
    const times = (this.#seen.get(key)?.times ?? 0) + 1;
    this.#seen.set(key, { warning, times });
    if (times < REVIEWS_BEFORE_WARNING || this.#reported.has(key)) return;
    this.#reported.set(key, warning);
    const { code, detail, member } = warning;
    this.#member.logger.warn({ code, detail, member }, 'the cluster needs attention');
  }

  #clearResolved(now: ReadonlyMap<string, WarningView>): void {
    for (const key of this.#seen.keys()) if (!now.has(key)) this.#seen.delete(key);
    for (const [key, { code, member }] of this.#reported) {
      if (now.has(key)) continue;
      this.#reported.delete(key);
      this.#member.logger.info({ code, member }, 'a cluster warning is resolved');
    }
  }
}

/** @param reportHere returns the report of this member while it leads */
export function watchQuorum(member: Member, reportHere: () => MemberReport | null): QuorumWatch {
  const { self, replica, network } = member;
  const members = () => memberPicture({ self, replica, connected: network.connected(), report: reportHere() });
  return new QuorumWatch(member, members, () => {
    if (replica.isLeader) return 'leads';
    if (replica.state.nodes.get(self)?.desiredRole === 'leave') return 'leaves';
    return replica.leader === null ? 'leaderless' : 'follows';
  });
}

function warningKey({ code, member }: WarningView): string {
  return `${code} ${member ?? ''}`;
}

function registerGauges(registry: Registry, members: () => MemberPicture): void {
  const { gauge, gaugeBy } = collectedMetrics(registry);
  gauge(
    'quorate_cluster_fault_tolerance',
    'Voters that may still fail before the cluster stops accepting changes, as this node sees it.',
    () => faultTolerance(members()),
  );
  gaugeBy(
    'health',
    'quorate_cluster_voters',
    'Voters, by whether this node can reach them; the leader is the most reliable source.',
    () => {
      const { configuration, isAlive } = members();
      const alive = configuration.voters.filter(isAlive).length;
      return Object.entries({ alive, unreachable: configuration.voters.length - alive });
    },
  );
  gaugeBy('code', 'quorate_cluster_warnings', 'Warnings about the members, by code, as this node sees them.', () => {
    const warnings = clusterWarnings(members());
    return warningView.shape.code.options.map((code) => [code, warnings.filter((one) => one.code === code).length]);
  });
}
