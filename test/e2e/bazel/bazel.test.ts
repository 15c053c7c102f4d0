import { execFileSync } from 'node:child_process';
import { hash, randomUUID } from 'node:crypto';
import { glob, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runnerLayout, runnerRoot } from '../../../node/platform/attempts/attempt-layout.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import { BAZEL } from '../../support/workloads/bazel-installation.ts';
import { BazelWorkspace, processesOf, remoteFlags, remoteFlagsAt } from '../../support/workloads/bazel-workspace.ts';
import { freePort } from '../../support/free-address.ts';
import { startGrpcProxy } from '../../support/grpc-proxy.ts';
import { copyCompiler, copyPrograms } from '../../support/host-system.ts';
import { importImage } from '../../support/images/import-image.ts';
import { leakToken } from '../../support/nodes/leak-token.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { kill } from '../../support/processes.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

/** Behind it are all nodes. */
const NAME = 'builds.example';
const PORT = await freePort();

describe('an unchanged Bazel', needs('bazel'), () => {
  const cluster = useCluster({ size: 3, grpcPort: PORT });
  let bazel: BazelWorkspace;

  beforeAll(async () => {
    bazel = await BazelWorkspace.create(join(import.meta.dirname, 'workspace'));
    await bazel.resolve(NAME, ['127.0.0.1', '127.0.0.2', '127.0.0.3']);
  });

  afterAll(async () => {
    await bazel?.close();
  });

  const by = async (node: NodeProcess): Promise<readonly string[]> =>
    await remoteFlags(node, await cluster().adminToken());
  const at = async (position: number): Promise<readonly string[]> => await by(cluster().node(position));

  /** The actions of one rule, as jobs. */
  async function jobsOf(node: NodeProcess, rule: string): Promise<readonly JobView[]> {
    const { items } = await node.api.jobs(`label=${encodeURIComponent(`target=//:${rule}`)}&limit=200`);
    return items;
  }

  it('builds libraries, a program that a rule then runs, and a test on the machines of the cluster', async () => {
    const run = await bazel.run('test', [...(await at(0)), '//...']);
    expect(run).toMatchObject({ code: 0, stdout: expect.stringContaining('1 test passes') });
    expect(processesOf(run)).toEqual({ remote: expect.any(Number), internal: expect.any(Number) });
    expectShownOutput('docs/guides/bazel.md', 'Bazel on the cluster', run.stderr);
    expectShownOutput('README.md', 'Build with Bazel', run.stderr);
    expect(await readFile(bazel.built('reports/deep/report.txt'), 'utf8')).toBe('hello 3\n');
    expect(execFileSync(bazel.built('sum'), { encoding: 'utf8' })).toBe('hello 3\n');
  });

  it('reruns nothing that another node has run', async () => {
    await bazel.run('clean');
    const run = await bazel.run('test', [...(await at(1)), '//...']);
    expect(run).toMatchObject({ code: 0, stdout: expect.stringContaining('1 test passes') });
    expect(processesOf(run)).toEqual({ 'remote cache hit': expect.any(Number), internal: expect.any(Number) });
  });

  it('builds with the token of a job that has access to its project', async () => {
    const node = cluster().node(0);
    const job = await leakToken(node.api, { project: 'in-a-job', access: 'project' });
    await bazel.run('clean');
    const run = await bazel.run('build', [...(await remoteFlags(node, job.token)), '//:report']);
    expect(run).toMatchObject({ code: 0 });
    const { items } = await node.api.jobs(`parent=${job.id}&project=in-a-job`);
    expect(processesOf(run)).toMatchObject({ remote: items.length });
    await node.api.cancel(job.id);
  });

  it('reruns the actions that an edited file affects, and gets the rest from the cache', async () => {
    await bazel.run('clean');
    await bazel.write('greeting.txt', 'good morning\n');
    const run = await bazel.run('build', [...(await at(2)), '//:report']);
    expect(run).toMatchObject({ code: 0 });
    expect(processesOf(run)).toMatchObject({ remote: 4, 'remote cache hit': expect.any(Number) });
    expect(await readFile(bazel.built('reports/deep/report.txt'), 'utf8')).toBe('good morning 3\n');
  });

  it('shows the output of a failing action', async () => {
    const run = await bazel.run('build', [...(await at(0)), '//:fails']);
    expect(run).toMatchObject({ code: 1, stderr: expect.stringContaining('this went wrong') });
    expect(run.stderr).toContain('Exit 3');
  });

  it('reports a test that exceeds its timeout', async () => {
    const run = await bazel.run('test', [...(await at(1)), '--test_timeout=1', '//:sleeps']);
    expect(run).toMatchObject({ code: 3, stdout: expect.stringMatching(/sleeps +TIMEOUT/) });
  });

  it('runs an action with 1,000 outputs, and counts only executed actions as cached', async () => {
    const outs = 'outs = ["%d/file" % n for n in range(1000)]';
    await bazel.write('wide/BUILD', `genrule(name = "wide", ${outs}, cmd = "touch $(OUTS)")`);
    const flags = [...(await at(0)), '//wide', '//:parts_test'];
    expect(await bazel.run('test', flags)).toMatchObject({ code: 0 });
    expect(await readFile(bazel.built('wide/999/file'), 'utf8')).toBe('');
    // After a restart of its server, Bazel 9 reports the actions that are up to date as hits of its own cache.
    if (BAZEL.hasModules) await bazel.start('shutdown').done;
    await rm(bazel.built('wide/999/file'));
    const id = randomUUID();
    // Versions of Bazel before 5 send no token with events.
    const target = { address: (await cluster().node(0).requireFile()).grpc ?? '', token: await cluster().adminToken() };
    const proxy = await startGrpcProxy(() => target);
    onTestFinished(() => proxy.close());
    const run = await bazel.run('test', [`--bes_backend=grpc://${proxy.address}`, `--invocation_id=${id}`, ...flags]);
    const upToDate = BAZEL.hasModules && { 'action cache hit': expect.any(Number) };
    expect(processesOf(run)).toMatchObject({ ...upToDate, 'remote cache hit': 1 });
    const client = await cluster().client(cluster().node(0));
    expect(await client.invocations.get(id)).toMatchObject({ state: 'succeeded', cacheHits: 1 });
  });

  describe('whose actions are isolated', needs('containers'), () => {
    const IMAGE = 'localhost/compiler';

    beforeAll(async () => {
      const root = join(cluster().folder, 'compiler');
      copyCompiler(root);
      copyPrograms(['/bin/bash', '/bin/cat'], root);
      importImage(cluster().runnerDataOf(cluster().node(0)), { name: IMAGE, root });
      await cluster().untilOffered('image', 'sandbox');
    });

    it.each([
      [`container-image=docker://${IMAGE}`, { image: { name: IMAGE, entrypoint: [] } }],
      ['isolation=sandbox', { isolation: 'sandbox' }],
    ])('builds with %s, and fails if an input is not declared', async (property, spec) => {
      const properties = [property, 'host=node-1'].map((one) => `--remote_default_exec_properties=${one}`);
      const flags = [...(await at(0)), ...properties];
      expect(await bazel.run('build', [...flags, '//:report'])).toMatchObject({ code: 0 });
      expect(await readFile(bazel.built('reports/deep/report.txt'), 'utf8')).toMatch(/ 3\n$/);
      const [job] = await jobsOf(cluster().node(0), 'report');
      expect(job).toMatchObject({ state: 'succeeded', spec });

      const file = join(bazel.folder, 'greeting.txt');
      const rule = `genrule(name = "file", outs = ["copy.txt"], cmd = "cat ${file} > $@")`;
      const load = 'load("@rules_cc//cc:defs.bzl", "cc_library")';
      await bazel.write('undeclared/BUILD', `${load}\ncc_library(name = "header", srcs = ["a.cc"])\n${rule}\n`);
      await bazel.write('undeclared/a.cc', '#include "parts/parts.h"\n');
      const { code, stderr } = await bazel.run('build', [...flags, '--keep_going', '//undeclared:all']);
      expect(code).toBe(1);
      for (const path of ['parts/parts.h', file]) expect(stderr).toContain(`${path}: No such file or directory`);
    });
  });

  it('leaves no orphaned action when it is interrupted', async () => {
    const run = bazel.start('build', [...(await at(2)), '//:endless']);
    const job = await waitUntil('the action to run', async () => {
      const [found] = await jobsOf(cluster().node(0), 'endless');
      return found?.state === 'running' ? found : null;
    });
    run.interrupt();
    expect(await run.done).toMatchObject({ code: 8 });
    expect(await cluster().node(0).api.waitFinal(job.id)).toMatchObject({ state: 'cancelled' });
  });

  it.each([
    ['outputs', [2]],
    ['inputs and outputs', [1, 2]],
  ])('recovers from lost %s', async (_, lost) => {
    const input = `${randomUUID()}\n`.repeat(1000);
    const rule = (name: string): string =>
      `genrule(name = "${name}", srcs = ["input"], outs = ["${name}.txt"], cmd = "cat $< $< > $@")\n`;
    await bazel.write('lost/input', input);
    await bazel.write('lost/BUILD', rule('first'));
    expect(await bazel.run('build', [...(await at(1)), '//lost:first'])).toMatchObject({ code: 0 });
    for (const times of lost) expect(await evict(hash('sha256', input.repeat(times)))).toBeGreaterThan(0);
    await bazel.run('clean');
    await bazel.write('lost/BUILD', rule('first') + rule('second'));
    const { code, stderr } = await bazel.run('build', [...(await at(0)), '//lost:all']);
    expect(code, stderr).toBe(0);
    for (const name of ['first', 'second']) {
      expect(await readFile(bazel.built(`lost/${name}.txt`), 'utf8')).toBe(input + input);
    }
  });

  it('finishes correctly although the leader, which it is connected to, and then a runner are killed', async () => {
    const leader = await cluster().leader();
    const [node, other] = await cluster().followers();
    if (node === undefined || other === undefined) throw new Error('a cluster of three has two followers');
    const done = async (count: number): Promise<void> => {
      await waitUntil(`${count} actions to be done`, async () => {
        const { items } = await node.api.jobs('state=succeeded&label=mnemonic%3DGenrule&limit=200');
        return items.filter(({ spec }) => spec.labels?.['target']?.startsWith('//:many_')).length >= count || null;
      });
    };
    const run = bazel.start('build', [...remoteFlagsAt(`${NAME}:${PORT}`, await cluster().adminToken()), '//:many']);
    await done(5);
    await leader.killNode();
    await done(15);
    const { lockFile } = runnerLayout(runnerRoot(cluster().runnerDataOf(other)));
    kill((JSON.parse(await readFile(lockFile, 'utf8')) as { readonly pid: number }).pid);
    expect(await run.done).toMatchObject({ code: 0 });
    expect((await readFile(bazel.built('many.txt'), 'utf8')).trim()).toBe('60');
    await cluster().restart(leader);
  });

  /** From the disks of all nodes and workers, behind their backs. @returns how many files that were */
  async function evict(name: string): Promise<number> {
    let removed = 0;
    for (const { dataDir } of [...cluster().nodes, ...cluster().workers]) {
      for await (const path of glob(`**/${name}*`, { cwd: dataDir })) {
        // Repair may have moved it since.
        await rm(join(dataDir, path), { force: true });
        removed += 1;
      }
    }
    return removed;
  }
});
