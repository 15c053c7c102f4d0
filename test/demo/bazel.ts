import { execFileSync } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { BazelWorkspace, processesOf, remoteFlags, whyNoBazel } from '../support/workloads/bazel-workspace.ts';
import { TestCluster } from '../support/nodes/cluster.ts';
import { fetchDebianSource } from '../support/workloads/debian-source.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/**
 * Real input: BearSSL from Debian's sources, a library of 277 C files, with its command and its tests, built and tested by
 * an unchanged Bazel: in its own sandbox, then on a cluster of three, then once more from the cluster's cache.
 */

const FOLDERS = ['inc', 'src', 'tools', 'test'];
const TESTED = ['SHA256', 'AES_ct64', 'ChaCha20_ct', 'GCM', 'EC_p256_m31'];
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

async function test(bazel: BazelWorkspace, what: string, flags: readonly string[]): Promise<void> {
  await bazel.run('clean');
  const began = performance.now();
  const run = await bazel.run('test', [...flags, '//...']);
  if (run.code !== 0) throw new Error(run.stderr);
  const ends = Object.entries(processesOf(run)).map(([end, count]) => `${count} ${end}`);
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  console.log(`${what.padEnd(16)} ${seconds.padStart(6)} s: ${ends.join(', ')}`);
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
  await test(bazel, 'Bazel’s sandbox', ['--spawn_strategy=sandboxed']);

  const cluster = await TestCluster.start({ size: 3 });
  try {
    const token = await cluster.adminToken();
    const [first, second] = await cluster.followers();
    if (first === undefined || second === undefined) throw new Error('a cluster of three has two followers');
    await test(bazel, 'three nodes', await remoteFlags(first, token));
    await test(bazel, 'from their cache', await remoteFlags(second, token));
  } finally {
    await cluster.close();
  }
  const key = execFileSync(bazel.built('brssl'), ['skey', '-text', '-gen', 'ec:secp256r1'], { encoding: 'utf8' });
  console.log(`\nbrssl skey -gen ec:secp256r1: ${key.split('\n').at(0)}`);
} finally {
  await bazel.close();
  await temp.remove();
}
