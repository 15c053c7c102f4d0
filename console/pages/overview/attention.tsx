import type { VNode } from 'preact';
import { formatShortDuration, formatQuantity } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { pipelineName } from '../../../src/api/wording/pipeline-number.ts';
import { can } from '../../api/user.ts';
import { pathTo } from '../../routing/location.ts';
import { WithManualLinks } from '../../ui/manual-links.tsx';
import { Section } from '../../ui/page.tsx';
import { State } from '../../ui/state.tsx';
import type { Situation } from './use-situation.ts';

const LONG_WAIT_MS = 5 * 60_000;
const RECENT_MS = 24 * 60 * 60_000;
const SHOWN = 8;
const LIMIT_CODES = new Set(['limitNearlyFull', 'projectNearlyFull', 'historyCut']);
/** The warnings of nodes that concern no single member. */
const CLUSTER_CODES = new Set(['noMachineForTeams', 'workersOutdated']);

interface Concern {
  readonly tone: 'bad' | 'warn';
  readonly subject: string;
  readonly text: string;
  readonly href: string;
  /** Whether the concern makes the cluster count as degraded. */
  readonly isOfCluster?: boolean;
}

/** Returns what needs the attention of an operator, with the worst first. */
export function concernsOf(situation: Situation, now: number): readonly Concern[] {
  const all = [
    ...concernsOfMembers(situation),
    ...concernsOfMachines(situation),
    ...concernsOfStorage(situation),
    ...concernsOfWork(situation, now),
  ];
  return all.toSorted((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
}

function* concernsOfMembers({ cluster }: Situation): Generator<Concern> {
  if (cluster === null) return;
  const href = pathTo(['members']);
  const subjectOf = (member: string | null): string => (member === null ? 'Cluster' : `Member ${shortId(member)}`);
  if (cluster.leader === null)
    yield { tone: 'bad', subject: 'Cluster', text: 'has no leader', href, isOfCluster: true };
  for (const { code, member, detail } of cluster.warnings) {
    const tone = code === 'quorumLost' || code === 'stateDiffers' || code === 'voterUnreachable' ? 'bad' : 'warn';
    if (code !== 'runnerPaused') yield { tone, subject: subjectOf(member), text: detail, href, isOfCluster: true };
  }
  for (const { id, health } of cluster.members) {
    const isNamed = cluster.warnings.some(({ code, member }) => code === 'voterUnreachable' && member === id);
    if (health !== 'unreachable' || isNamed) continue;
    yield { tone: 'bad', subject: subjectOf(id), text: 'is unreachable', href, isOfCluster: true };
  }
  const ofNodes = (cluster.nodeWarnings ?? []).filter(({ code }) => !LIMIT_CODES.has(code));
  for (const [text, alike] of Map.groupBy(ofNodes, ({ detail }) => detail)) {
    const member = CLUSTER_CODES.has(alike[0]?.code ?? '') ? null : (alike[0]?.member ?? null);
    const subject = alike.length === 1 ? subjectOf(member) : formatQuantity(alike.length, 'member');
    yield { tone: 'warn', subject, text, href };
  }
}

function* concernsOfMachines({ load: { runners }, pools }: Situation): Generator<Concern> {
  const texts = { lost: 'lost: no contact with the cluster', paused: 'paused: cannot start jobs or store their files' };
  for (const state of ['lost', 'paused'] as const) {
    const count = runners?.counts[state] ?? 0;
    const href = pathTo(['machines'], { state });
    if (count > 0)
      yield {
        tone: state === 'lost' ? 'bad' : 'warn',
        subject: formatQuantity(count, 'machine'),
        text: texts[state],
        href,
        isOfCluster: true,
      };
  }
  for (const { name, problem, mismatch } of pools) {
    const text = problem?.message ?? mismatch;
    if (text !== null)
      yield { tone: 'bad', subject: `Pool ${name}`, text, href: pathTo(['pools', name]), isOfCluster: true };
  }
}

/**
 * Yields the limits that are nearly reached. The limits of projects come from `fullLimits`, because the warnings in the
 * cluster's status do not name the project.
 */
function* concernsOfStorage({ cluster, fullLimits }: Situation): Generator<Concern> {
  const warnings = (cluster?.nodeWarnings ?? []).filter(
    ({ code }) => LIMIT_CODES.has(code) && code !== 'projectNearlyFull',
  );
  for (const { member, detail } of warnings) {
    yield { tone: 'warn', subject: 'Storage', text: `at ${shortId(member)}: ${detail}`, href: pathTo(['storage']) };
  }
  for (const { project, percent, what } of fullLimits) {
    const text = `has used ${percent} % of its limit on ${what}`;
    yield { tone: 'warn', subject: `Project ${project}`, text, href: pathTo(['storage'], { project }) };
  }
}

function* concernsOfWork(
  { load: { pausedQueues, oldestQueued }, pipelines }: Situation,
  now: number,
): Generator<Concern> {
  for (const { name, queued } of pausedQueues) {
    const href = can('jobs:read') ? pathTo(['queues']) : pathTo(['jobs'], { queue: name, state: 'queued' });
    yield {
      tone: 'warn',
      subject: `Queue ${name}`,
      text: `is paused and holds ${formatQuantity(queued, 'job')}`,
      href,
    };
  }
  const waitMs = oldestQueued === null ? 0 : now - Date.parse(oldestQueued.submittedAt);
  if (oldestQueued !== null && waitMs > LONG_WAIT_MS) {
    const { id, name } = oldestQueued;
    const text = `is queued, ${formatShortDuration(waitMs)} after it was submitted`;
    yield { tone: 'warn', subject: `Job ${name ?? shortId(id)}`, text, href: pathTo(['jobs', id]) };
  }
  // Only the newest pipeline of each project, name and ref is checked, because it supersedes earlier failures.
  for (const [newest] of Map.groupBy(pipelines, ({ project, name, ref }) =>
    JSON.stringify([project, name, ref]),
  ).values()) {
    if (newest === undefined || now - Date.parse(newest.createdAt) > RECENT_MS) continue;
    const { id, name, ref, status, problem } = newest;
    const text = problem ?? (status === 'failed' ? `failed${ref === null ? '' : ` on ${ref}`}` : null);
    const subject = `Pipeline ${pipelineName(newest) ?? name ?? shortId(id)}`;
    if (text !== null) yield { tone: 'bad', subject, text, href: pathTo(['pipelines', id]) };
  }
}

export function Attention({ concerns }: { readonly concerns: readonly Concern[] }): VNode | null {
  if (concerns.length === 0) return null;
  const list = (some: readonly Concern[]): VNode[] =>
    some.map(({ tone, subject, text, href }) => (
      <p class="concern">
        <State state={tone === 'bad' ? 'problem' : 'warning'} tone={tone} isCompact />
        <span>
          <a href={href}>{subject}</a> <WithManualLinks text={text} />
        </span>
      </p>
    ));
  return (
    <Section title="Needs attention">
      <div class="panel">
        {list(concerns.slice(0, SHOWN))}
        {concerns.length > SHOWN && (
          <details>
            <summary>{concerns.length - SHOWN} more</summary>
            {list(concerns.slice(SHOWN))}
          </details>
        )}
      </div>
    </Section>
  );
}
