import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LONG_LEASE, STEADY_LEADER, type TestCluster } from '../../support/nodes/cluster.ts';
import { BazelWorkspace, whyNoBazel } from '../../support/workloads/bazel-workspace.ts';
import { formatNumber } from '../support/figures.ts';
import { withCluster } from '../support/measured-cluster.ts';
import { sum } from '../support/statistics.ts';
import type { BenchRun, Table } from '../support/table.ts';
import { Builds } from './builds.ts';
import { commits } from './commits.ts';
import { pushes } from './pushes.ts';
import { MIB, type Outcome, type Team, type Work } from './team.ts';

const PROJECTS = ['shop', 'search', 'maps'];
const MEMBERS = 3;
const COPIES = 2;
const STORE_MIB = 96;
const WATCH_EVERY_MS = 5000;
/** What the product's refusals for lack of space contain. */
const REFUSAL = /storageFull|diskFull|RESOURCE_EXHAUSTED|--blob-space/;

interface Activity {
  readonly title: string;
  /** The time between the starts of two rounds of one team. */
  readonly everyMs: number;
  readonly open: (team: Team) => Work | Promise<Work>;
}

interface Results {
  readonly title: string;
  readonly outcomes: readonly Outcome[];
  readonly failures: readonly string[];
}

/**
 * Three teams write many times the space of three members, and verify all that they get back. The machine may be busy with
 * other work. The sizes are `minutes`, and `mebibytes` for the store of each member. A failure sets the exit code.
 */
export const smallStores: Table = {
  name: 'small-stores',
  heading: 'Three teams on small stores',
  columns: ['work', 'succeeded', 'refused', 'failed otherwise', 'new content, MiB', 'cache hits'],
  async measure(run) {
    const absent = whyNoBazel();
    if (absent !== null) return [noteRow(absent)];
    const storeMib = run.size('mebibytes', STORE_MIB);
    const flags = ['--blob-space', `${storeMib}MiB`, '--blob-copies', String(COPIES), '--cpu', '4'];
    await using resources = new AsyncDisposableStack();
    const workspace = resources.adopt(await BazelWorkspace.create(), (open) => open.close());
    workspace.keepServerWarm();
    const builds = new Builds(workspace);
    const activities: readonly Activity[] = [
      { title: 'pipelines of three stages', everyMs: 60_000, open: commits },
      { title: 'pulls and pushes of one tag', everyMs: 30_000, open: pushes },
      { title: 'Bazel builds', everyMs: 60_000, open: (team) => builds.of(team) },
    ];
    const options = { size: MEMBERS, flags: [...flags, ...STEADY_LEADER, ...LONG_LEASE] };
    return await withCluster(run, options, async (cluster) => {
      await cluster.untilOffered('sandbox');
      const teams = await Promise.all(PROJECTS.map((project, at) => openTeam(cluster, project, at)));
      const end = AbortSignal.timeout(run.size('minutes', 30) * 60_000);
      const [results, warnings] = await Promise.all([
        Promise.all(activities.map((activity) => runTeams(run, activity, teams, end))),
        watchWarnings(run, cluster, end),
      ]);
      if (results.some(({ failures }) => failures.length > 0)) process.exitCode = 1;
      const spaceMib = (storeMib * MEMBERS) / COPIES;
      const times = formatNumber(newMibOf(results.flatMap(({ outcomes }) => outcomes)) / spaceMib, 1);
      return [
        ...results.map(rowOf),
        noteRow(`${times} times the space of ${spaceMib} MiB: ${MEMBERS} stores of ${storeMib} MiB, ${COPIES} copies`),
        noteRow(`${formatNumber(await countEvicted(cluster))} copies of blobs were evicted`),
        noteRow(`warnings: ${[...warnings].join(', ') || 'none'}`),
      ];
    });
  },
};

async function openTeam(cluster: TestCluster, project: string, member: number): Promise<Team> {
  const node = cluster.node(member);
  const urls = await cluster.urls();
  return {
    project,
    token: await node.api.teamToken(project),
    urls: [...urls.slice(member), ...urls.slice(0, member)],
    grpc: (await node.requireFile()).grpc ?? '',
    folder: join(cluster.folder, project),
  };
}

/** The teams begin at even distances. A round that has begun before the end is completed. */
async function runTeams(run: BenchRun, activity: Activity, teams: readonly Team[], end: AbortSignal): Promise<Results> {
  const { title, everyMs } = activity;
  const outcomes: Outcome[] = [];
  const failures: string[] = [];
  const repeat = async (team: Team, at: number): Promise<void> => {
    const work = await activity.open(team);
    await pause((everyMs * at) / teams.length, end);
    for (let round = 0; !end.aborted; round += 1) {
      const next = pause(everyMs, end);
      try {
        outcomes.push(await work(round));
      } catch (error) {
        run.progress(`small-stores: ${title}: round ${round} of ${team.project} failed: ${String(error)}`);
        failures.push(String(error));
      }
      await next;
    }
  };
  await Promise.all(teams.map(repeat));
  return { title, outcomes, failures };
}

/** @returns the codes of the warnings that any member has shown */
async function watchWarnings(run: BenchRun, cluster: TestCluster, end: AbortSignal): Promise<ReadonlySet<string>> {
  const codes = new Set<string>();
  while (!end.aborted) {
    await pause(WATCH_EVERY_MS, end);
    for (const node of cluster.nodes) {
      const { warnings, nodeWarnings = [] } = await node.api.cluster();
      for (const { code, detail } of [...warnings, ...nodeWarnings]) {
        if (!codes.has(code)) run.progress(`small-stores: ${node.name} warns: ${detail}`);
        codes.add(code);
      }
    }
  }
  return codes;
}

async function countEvicted(cluster: TestCluster): Promise<number> {
  const pages = await Promise.all(cluster.nodes.map(({ api }) => api.http.get('/metrics')));
  return sum(pages.map(({ text }) => Number(/^quorate_blobs_evicted_total\S* (\d+)/m.exec(text)?.[1])));
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, null, { signal }).catch(() => null);
}

function rowOf({ title, outcomes, failures }: Results): readonly string[] {
  const refused = failures.filter((failure) => REFUSAL.test(failure)).length;
  const lookups = sum(outcomes.map((outcome) => outcome.lookups));
  const hits = sum(outcomes.map((outcome) => outcome.hits));
  const counts = [outcomes.length, refused, failures.length - refused, newMibOf(outcomes)];
  return [title, ...counts.map((count) => formatNumber(count)), lookups === 0 ? '' : `${hits} of ${lookups}`];
}

function newMibOf(outcomes: readonly Outcome[]): number {
  return sum(outcomes.map(({ newBytes }) => newBytes)) / MIB;
}

function noteRow(text: string): readonly string[] {
  return [text, '', '', '', '', ''];
}
