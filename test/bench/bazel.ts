import { BazelWorkspace, processesOf, remoteFlags, whyNoBazel } from '../support/workloads/bazel-workspace.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { withCluster } from './support/measured-cluster.ts';
import { processorTimeOf } from './support/processor-time.ts';
import type { BenchRun, Table } from './support/table.ts';
import { WatchedFigures } from './support/watched-figures.ts';

const ACTIONS = 1000;
/** What all actions of a build ended as. */
const ENDS = { sandbox: 'linux-sandbox', cold: 'remote', cached: 'remote cache hit' } as const;

/** Actions that write a line each, by an unchanged Bazel: in its own sandbox, and on a cluster of this machine alone. */
export const bazel: Table = {
  name: 'bazel',
  heading: 'Bazel',
  columns: [
    'trivial actions',
    'took',
    'of the sandbox’s time',
    'processor time per action: Bazel',
    'processes',
    'cluster',
  ],
  async measure(run) {
    const absent = whyNoBazel();
    if (absent !== null) {
      run.progress(`bazel: not measured: ${absent}`);
      return [];
    }
    const workspace = await BazelWorkspace.create();
    try {
      return await measureIn(run, workspace);
    } finally {
      await workspace.close();
    }
  },
};

async function measureIn(run: BenchRun, workspace: BazelWorkspace): Promise<readonly (readonly string[])[]> {
  const figures = new WatchedFigures();
  const count = run.scaled(ACTIONS);
  await withCluster(run, { size: 1 }, async (cluster) => {
    const remote = await remoteFlags(cluster.node(0), await cluster.adminToken());
    const build = async (end: keyof typeof ENDS): Promise<Measured> => {
      await workspace.run('clean');
      const flags = end === 'sandbox' ? ['--spawn_strategy=sandboxed', '--genrule_strategy=sandboxed'] : remote;
      const before = await look(workspace, cluster.node(0));
      const began = performance.now();
      const result = await workspace.run('build', [...flags, '//many:all']);
      const seconds = (performance.now() - began) / 1000;
      const after = await look(workspace, cluster.node(0));
      if (result.code !== 0 || processesOf(result)[ENDS[end]] !== count) {
        throw new Error(`not all ${count} actions ended as ${ENDS[end]}: ${result.stderr}`);
      }
      const spent = (part: keyof Spent): number => (after[part] - before[part]) / count;
      return { seconds, bazel: spent('bazel'), processes: spent('processes'), cluster: spent('cluster') };
    };
    for (let round = 1; round <= run.rounds; round += 1) {
      run.progress(`bazel: round ${round}, ${count} actions`);
      await workspace.write('many/BUILD', rules(count, round));
      // What is read and analysed once is no part of any figure.
      await workspace.run('build', ['--nobuild', '//many:all']);
      const sandbox = await build('sandbox');
      const record = (what: string, measured: Measured): void =>
        figures.record(what, { ...measured, part: measured.seconds / sandbox.seconds });
      record('in Bazel’s sandbox', sandbox);
      record('on a cluster of one', await build('cold'));
      record('all cached', await build('cached'));
    }
  });
  return figures.rows((row) => [
    row.cell('seconds', ' s', 1),
    row.cell('part', ' ×', 2),
    ...(['bazel', 'processes', 'cluster'] as const).map((part) => row.cell(part, ' ms', 1)),
  ]);
}

/** Milliseconds of processor time. */
type Spent = Readonly<Record<'bazel' | 'processes' | 'cluster', number>>;
type Measured = Spent & { readonly seconds: number };

/** What each has used since it began. Processes are those of actions, with the sandbox around them if there is one. */
async function look(workspace: BazelWorkspace, node: NodeProcess): Promise<Spent> {
  const { pids } = await node.requireFile();
  const [bazel, self, runner] = await Promise.all(
    [await workspace.serverPid(), pids.node, pids.runner ?? pids.node].map(processorTimeOf),
  );
  if (bazel === undefined || self === undefined || runner === undefined) throw new Error('a process is gone');
  return {
    bazel: bazel.ownMs,
    processes: bazel.childrenMs + runner.childrenMs,
    cluster: self.ownMs + runner.ownMs,
  };
}

/** Others each round, so that none is known to the cache. */
function rules(count: number, round: number): string {
  const names = `["${round}_%d" % n for n in range(${count})]`;
  return `[genrule(name = "a" + n, outs = [n + ".txt"], cmd = "echo %s > $@" % n) for n in ${names}]\n`;
}
