import { join } from 'node:path';
import { describeNeed, isMet } from '../../../support/needs/requirements.ts';
import { BazelWorkspace, processesOf, remoteFlags, whyNoBazel } from '../../../support/workloads/bazel-workspace.ts';
import type { Setting, Workload } from '../workload.ts';
import { makeSmallFiles, secondsWhenSettled } from './files.ts';

interface Size {
  readonly actions: number;
  /** The number of input files, which are the same for all actions. */
  readonly sharedFiles: number;
}

const TRIVIAL: Size = { actions: 500, sharedFiles: 0 };
const WITH_TOOLCHAIN: Size = { actions: 30, sharedFiles: 10_000 };
const TOOLCHAIN_BUILD = `filegroup(
    name = "toolchain",
    srcs = glob(["files/**"], allow_empty = True),
    visibility = ["//visibility:public"],
)
`;
const SANDBOX = 'its sandbox';
const IN_LOCAL_SANDBOX = ['--spawn_strategy=sandboxed', '--genrule_strategy=sandboxed'];
const IN_REMOTE_SANDBOX = '--remote_default_exec_properties=isolation=sandbox';

/** An unchanged Bazel whose actions write one line each, on a cluster of one. */
export const bazel: Workload = {
  name: 'bazel',
  warmUp: true,
  figures: [
    { key: 'uncached', title: 'Bazel, 500 trivial actions', unit: 's', targets: [[SANDBOX, '≤ 1.25 ×']] },
    { key: 'cached', title: 'the same from the cache', unit: 's', targets: [[SANDBOX, '']] },
  ],
  async quorate(setting) {
    const absent = whyNoBazel();
    if (absent !== null) return absent;
    const cluster = await setting.startCluster(1);
    const flags = await remoteFlags(cluster.node(0), await cluster.adminToken());
    const build = await openWorkspace(setting, TRIVIAL, flags);
    return async (round) => ({
      uncached: await build(round, 'remote'),
      cached: await build(round, 'remote cache hit'),
    });
  },
  peers: {
    async [SANDBOX](setting) {
      const absent = whyNoBazel();
      if (absent !== null) return absent;
      const build = await openWorkspace(setting, TRIVIAL, IN_LOCAL_SANDBOX);
      return async (round) => {
        const seconds = await build(round, 'linux-sandbox');
        return { uncached: seconds, cached: seconds };
      };
    },
  },
};

/** The same actions in sandboxes, each with a whole toolchain as its input. The warm-up uploads the toolchain. */
export const toolchain: Workload = {
  name: 'toolchain',
  warmUp: true,
  figures: [
    {
      key: 'build',
      title: 'Bazel, 30 actions in sandboxes that share 10,000 files',
      unit: 's',
      targets: [[SANDBOX, '≤ 1.5 ×']],
    },
  ],
  async quorate(setting) {
    const absent = whyNoBazel() ?? whyNoSandbox();
    if (absent !== null) return absent;
    const cluster = await setting.startCluster(1);
    await cluster.untilOffered('sandbox');
    const node = cluster.node(0);
    const flags = await remoteFlags(node, await node.api.teamToken('team'));
    const build = await openWorkspace(setting, WITH_TOOLCHAIN, [...flags, IN_REMOTE_SANDBOX]);
    return async (round) => ({ build: await build(round, 'remote') });
  },
  peers: {
    async [SANDBOX](setting) {
      const absent = whyNoBazel();
      if (absent !== null) return absent;
      const build = await openWorkspace(setting, WITH_TOOLCHAIN, IN_LOCAL_SANDBOX);
      return async (round) => ({ build: await build(round, 'linux-sandbox') });
    },
  },
};

function whyNoSandbox(): string | null {
  return isMet('sandboxes') ? null : `there are no sandboxes on this machine (${describeNeed('sandboxes')})`;
}

/** @returns a function that builds the actions of a round, checks how they ended, and returns the seconds */
async function openWorkspace(
  { resources, scaled }: Setting,
  { actions, sharedFiles }: Size,
  flags: readonly string[],
): Promise<(round: number, end: string) => Promise<number>> {
  const workspace = resources.adopt(await BazelWorkspace.create(), (open) => open.close());
  workspace.keepServerWarm();
  await workspace.write('toolchain/BUILD', TOOLCHAIN_BUILD);
  makeSmallFiles(join(workspace.folder, 'toolchain/files'), sharedFiles, 0);
  let builtRound: number | null = null;
  return async (round, end) => {
    const count = scaled(actions);
    const names = `["${round}_%d" % n for n in range(${count})]`;
    const rule = 'genrule(name = "a" + n, srcs = ["//toolchain"], outs = [n + ".txt"], cmd = "echo %s > $@" % n)';
    await workspace.write('many/BUILD', `[${rule} for n in ${names}]\n`);
    // Each round has other actions, so Bazel has to forget only a round that it builds again.
    if (round === builtRound) await workspace.run('clean');
    builtRound = round;
    // Loading and analysis are the same in all cases, and are not measured.
    await workspace.run('build', [...flags, '--nobuild', '//many:all']);
    return await secondsWhenSettled(async () => {
      const result = await workspace.run('build', [...flags, '//many:all']);
      if (result.code !== 0 || processesOf(result)[end] !== count) {
        throw new Error(`not all ${count} actions ended as ${end}: ${result.stderr}`);
      }
    });
  };
}
