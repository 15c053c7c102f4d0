import { execFileSync, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  BazelWorkspace,
  processesOf,
  remoteFlags,
  remoteFlagsAt,
  whyNoBazel,
} from '../support/workloads/bazel-workspace.ts';
import { TestCluster } from '../support/nodes/cluster.ts';
import { fetchDebianSource } from '../support/workloads/debian-source.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { type BuildTime, measureBuild, printBuild } from './measure-build.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';

/**
 * Real input: BearSSL from Debian's sources, a library of 277 C files, with its command and its tests, built and tested by
 * an unchanged Bazel: in its own sandbox, on the lower bound, on a new cluster of three, and from the cluster's cache.
 */

const BOUND = new URL('../bench/bounds/remote-execution.ts', import.meta.url);
const FOLDERS = ['inc', 'src', 'tools', 'test'];
const TESTED = ['SHA256', 'AES_ct64', 'ChaCha20_ct', 'GCM', 'EC_p256_m31'];
const SANDBOXED = ['--spawn_strategy=sandboxed'];
const BUILD = `
OPTIONS = ["-Iinc", "-Isrc", "-Os", "-w"]

cc_library(
    name = "bearssl",
    srcs = glob(["src/**/*.c", "src/**/*.h"]),
    hdrs = glob(["inc/*.h"]),
    copts = OPTIONS,
)

cc_binary(
    name = "brssl",
    srcs = glob(["tools/*.c", "tools/*.h"]),
    copts = OPTIONS,
    deps = [":bearssl"],
)

cc_test(
    name = "testcrypto",
    srcs = ["test/test_crypto.c"],
    args = ${JSON.stringify(TESTED)},
    copts = OPTIONS,
    deps = [":bearssl"],
)
`;

async function test(
  bazel: BazelWorkspace,
  nodes: readonly NodeProcess[],
  flags: readonly string[],
): Promise<BuildTime> {
  await bazel.run('clean');
  return await measureBuild(nodes, async () => {
    const run = await bazel.run('test', [...flags, '//...']);
    if (run.code !== 0) throw new Error(run.stderr);
    const ends = Object.entries(processesOf(run)).map(([end, count]) => `${count} ${end}`);
    console.log(`\nactions: ${ends.join(', ')}`);
  });
}

async function testOnBound(bazel: BazelWorkspace, folder: string): Promise<BuildTime> {
  await mkdir(folder);
  using server = fork(BOUND, { cwd: folder });
  const token = randomUUID();
  server.send(token);
  const [port] = (await once(server, 'message')) as [number];
  return await test(bazel, [], remoteFlagsAt(`127.0.0.1:${port}`, token));
}

const absent = whyNoBazel();
if (absent !== null) throw new Error(absent);
const temp = await makeTempFolder('bearssl');
const bazel = await BazelWorkspace.create();
try {
  const [given] = process.argv.slice(2);
  const sources = given ?? (await fetchDebianSource('bearssl', temp.path));
  for (const folder of FOLDERS) await cp(join(sources, folder), join(bazel.folder, folder), { recursive: true });
  await bazel.write('BUILD', BUILD);
  printBuild('Bazel’s sandbox, with a new server', await test(bazel, [], SANDBOXED));
  const local = await test(bazel, [], SANDBOXED);
  printBuild('Bazel’s sandbox', local);
  // Bazel compiles its code for remote execution during the first such build, as it did that for its sandbox.
  printBuild('the lower bound, as a warm-up', await testOnBound(bazel, join(temp.path, 'warm-up')), local);
  printBuild('the lower bound', await testOnBound(bazel, join(temp.path, 'bound')), local);

  const cluster = await TestCluster.start({ size: 3 });
  try {
    const token = await cluster.adminToken();
    const [first, second] = await cluster.followers();
    if (first === undefined || second === undefined) throw new Error('a cluster of three has two followers');
    printBuild('three nodes', await test(bazel, cluster.nodes, await remoteFlags(first, token)), local);
    printBuild('from their cache', await test(bazel, cluster.nodes, await remoteFlags(second, token)), local);
  } finally {
    await cluster.close();
  }
  const key = execFileSync(bazel.built('brssl'), ['skey', '-text', '-gen', 'ec:secp256r1'], { encoding: 'utf8' });
  console.log(`\nbrssl skey -gen ec:secp256r1: ${key.split('\n').at(0)}`);
} finally {
  await bazel.close();
  await temp.remove();
}
