import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { JobView } from '../../src/api/views/views.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { formatName } from '../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../src/content/cas/directory.ts';
import { useBucketCluster } from '../support/bucket/bucket-cluster.ts';
import type { S3Condition } from '../support/bucket/s3-proxy.ts';
import { digestOf } from '../support/digest-of.ts';
import { copyPrograms } from '../support/host-system.ts';
import { writeImageLayout } from '../support/images/image-layout.ts';
import { needs } from '../support/needs/needs.ts';
import { LONG_LEASE, STEADY_LEADER } from '../support/nodes/cluster.ts';
import { unpackRelease } from '../support/nodes/other-versions.ts';
import { waitUntil } from '../support/wait-until.ts';
import { BazelWorkspace, processesOf, remoteFlags } from '../support/workloads/bazel-workspace.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';

const OUTAGE_MS = 2 * 60_000;
const PIPELINE_PAUSE_MS = 15_000;
const TEST = { timeout: 10 * 60_000 };
const PROJECT = 'web';
/** The workers of this release do not know the error of a bucket that fails. */
const RELEASE_0_4 = 'ed4d149f';
const MACHINES = ['node-1', 'worker-1', 'worker-2'];
const TAGS = ['member', 'worker'];
const RULES = 12;

const newText = (bytes: number): string => randomBytes(bytes / 2).toString('hex');

/** The spec of a job with a new output of this size, and a log that needs a blob. */
function writing(bytes: number): object {
  return { command: ['sh', '-c', `head -c ${bytes} /dev/urandom > out; od -N 20000 out`], outputs: ['out'] };
}

/** @returns the seconds that each run took */
async function repeatUntil(end: Promise<unknown>, run: () => Promise<void>): Promise<readonly number[]> {
  const seconds: number[] = [];
  const hasEnded = end.then(() => true);
  do {
    const began = performance.now();
    await run();
    seconds.push(Math.round((performance.now() - began) / 1000));
  } while (!(await Promise.race([hasEnded, sleep(PIPELINE_PAUSE_MS, false)])));
  return seconds;
}

describe('a cluster whose bucket fails', needs('s3', 'bazel', 'containers', 'skopeo'), () => {
  const flags = ['--blob-space', '32MiB', '--cpu', '8', '--label', 'member=yes', ...STEADY_LEADER, ...LONG_LEASE];
  const site = useBucketCluster({ size: 3, flags });
  let bazel: BazelWorkspace;
  let client: QuorateClient;
  let token: string;

  beforeAll(async () => {
    const { cluster } = site();
    await site().setStorage();
    client = await cluster.client(...cluster.nodes);
    token = await cluster.node(0).api.teamToken(PROJECT);
    const program = await unpackRelease(RELEASE_0_4, join(cluster.folder, 'release'));
    await cluster.runnerOf(await cluster.launchWorker({ flags: ['--cpu', '8', '--label', 'worker=yes'] }));
    await cluster.runnerOf(await cluster.launchWorker({ flags: ['--cpu', '8'], program }));
    await cluster.untilOffered('image');
    bazel = await BazelWorkspace.create();
    bazel.keepServerWarm();
  });

  afterAll(async () => {
    await bazel?.close();
  });

  /** A client that has this text is not asked to upload it again, and no machine has it among its inputs. */
  async function uploadedText(): Promise<string> {
    const bytes = Buffer.from(newText(200_000));
    await client.blobs.put(digestOf(bytes).hash, () => bytes);
    return bytes.toString();
  }

  async function uploadedInputs(): Promise<{ readonly rootDigest: string }> {
    const digest = digestOf(Buffer.from(await uploadedText()));
    const files = [{ name: 'file', digest, executable: false, mode: null }];
    const folder = Buffer.from(encodeDirectory({ files, directories: [], symlinks: [] }));
    await client.blobs.put(digestOf(folder).hash, () => folder);
    return { rootDigest: formatName(digestOf(folder)) };
  }

  /** @returns the name of an image that no machine has pulled */
  async function pushImage(): Promise<string> {
    const { path } = await projectFolder({ 'root/unique': newText(100) });
    copyPrograms(['/bin/true'], join(path, 'root'));
    writeImageLayout(join(path, 'layout'), [join(path, 'root')]);
    const name = `${PROJECT}/app:${newText(8)}`;
    const target = `docker://${(await site().cluster.node(0).requireFile()).http}/${name}`;
    const options = ['--dest-tls-verify=false', `--dest-creds=x:${token}`];
    await promisify(execFile)('skopeo', ['copy', ...options, `oci:${join(path, 'layout')}`, target]);
    return name;
  }

  /** A member and a worker build from the source with a cache, and a further job needs all their artifacts. */
  async function runPipeline(source: string): Promise<void> {
    const builds = TAGS.map((tag) => ({
      stage: 'build',
      tags: [tag],
      cache: { key: tag, paths: ['cache'] },
      script: ['mkdir -p cache; date > cache/time', `cat source cache/time > ${tag}`, 'seq 5000'],
      artifacts: { paths: [tag] },
    }));
    const config = {
      ...Object.fromEntries(builds.map((job, at) => [`build-${at}`, job])),
      test: { stage: 'test', tags: ['member'], script: `wc ${TAGS.join(' ')}` },
    };
    const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(config), source });
    const args = ['pipeline', 'run', '--quiet', '-C', path, '--cpu', '0.1'];
    const { code, stdout, stderr } = await site().quorate(args, { QUORATE_TOKEN: token });
    expect(code, stdout + stderr).toBe(0);
  }

  /** Writes a package whose rules each copy a source of their own. */
  async function writePackage(name: string, source: () => Promise<string> | string): Promise<void> {
    const rules: string[] = [];
    for (let at = 0; at < RULES; at += 1) {
      await bazel.write(`${name}/${at}.in`, await source());
      rules.push(`genrule(name = "r${at}", srcs = ["${at}.in"], outs = ["${at}.out"], cmd = "cat $< $< > $@")\n`);
    }
    await bazel.write(`${name}/BUILD`, rules.join(''));
  }

  async function build(...packages: readonly string[]): Promise<Readonly<Record<string, number>>> {
    const remote = await remoteFlags(site().cluster.node(1), token);
    const run = await bazel.run('build', [...remote, ...packages.map((name) => `//${name}:all`)]);
    expect(run.code, run.stderr).toBe(0);
    for (const name of packages) {
      const source = await readFile(join(bazel.folder, name, '0.in'), 'utf8');
      expect(await readFile(bazel.built(`${name}/0.out`), 'utf8')).toBe(source.repeat(2));
    }
    return processesOf(run);
  }

  function submit(machine: string, spec: object): Promise<JobView> {
    const place = { project: PROJECT, constraints: [`host == ${machine}`], resources: { cpu: 0.1 } };
    return site()
      .cluster.node(0)
      .api.submit({ ...place, ...spec });
  }

  /** @returns the number of jobs that the cluster has had */
  async function expectNoFailedAttempt(awaited: readonly JobView[]): Promise<number> {
    for (const { id } of awaited) await site().cluster.node(0).api.waitFinal(id);
    const jobs = await Array.fromAsync(client.jobs.all({}));
    const attempts = jobs.flatMap((job) => job.attempts);
    expect(attempts.filter(({ state }) => state !== 'succeeded')).toEqual([]);
    return jobs.length;
  }

  async function failBucket(condition: S3Condition): Promise<void> {
    await site().proxy.become(condition);
    onTestFinished(() => site().proxy.become('working'));
  }

  it.each(['stopped', 'hanging', 'throttling'] as const)(
    'fails no job while the server is %s for two minutes during pipelines and builds',
    TEST,
    async (condition) => {
      const cached = `${condition}_cached`;
      const waiting = `${condition}_waiting`;
      await writePackage(cached, () => newText(20_000));
      await writePackage(waiting, uploadedText);
      await build(cached);
      const [source, image, inputs] = await Promise.all([uploadedText(), pushImage(), uploadedInputs()]);
      await bazel.run('clean');
      await site().displaceBlobs();
      // This brings back the files that all pipelines have in common.
      await runPipeline(newText(1000));

      await failBucket(condition);
      const began = performance.now();
      const requestsBefore = site().proxy.requests.length;
      const needingBucket = Promise.all([build(cached, waiting), runPipeline(source)]);
      needingBucket.catch(() => {});
      const readers = await Promise.all([
        ...['node-2', 'worker-1'].map((machine) => submit(machine, { command: ['/bin/true'], image })),
        ...MACHINES.map((machine) => submit(machine, { command: ['wc', 'file'], inputs })),
      ]);
      const outage = sleep(OUTAGE_MS);
      const pipelines = repeatUntil(outage, () => runPipeline(newText(10_000)));
      pipelines.catch(() => {});
      // Work whose content is new does not need the bucket.
      const writers = MACHINES.map((machine) => submit(machine, writing(100_000)));
      for (const { id } of await Promise.all(writers)) await site().cluster.node(0).api.waitFinal(id);
      await outage;
      const waited = await Array.fromAsync(client.jobs.all({ state: 'assigned' }));
      expect(waited.map(({ id }) => id)).toEqual(expect.arrayContaining(readers.map(({ id }) => id)));
      const requests = site().proxy.counts(requestsBefore);

      await site().proxy.become('working');
      const ended = performance.now();
      const [[actions], pipelineSeconds] = await Promise.all([needingBucket, pipelines]);
      const jobs = await expectNoFailedAttempt(readers);
      const seconds = { outage: (ended - began) / 1000, recovery: (performance.now() - ended) / 1000 };
      console.log(
        JSON.stringify({ condition, seconds, pipelineSeconds, waited: waited.length, actions, jobs, requests }),
      );
    },
  );

  it('lets outputs wait once the disks are full', TEST, async () => {
    await failBucket('stopped');
    const filler = () => {
      const bytes = randomBytes(4 * 1024 * 1024);
      return client.blobs.put(digestOf(bytes).hash, () => bytes);
    };
    const isRefused = (error: { readonly code: string }): true | null => error.code === 'bucketUnavailable' || null;
    await waitUntil('full disks', () => filler().then(() => null, isRefused), { timeoutMs: 180_000 });
    const jobs = await Promise.all(MACHINES.map((machine) => submit(machine, writing(7_000_000))));
    await sleep(OUTAGE_MS);
    for (const { id } of jobs) expect(await client.jobs.get(id)).toMatchObject({ state: 'running' });
    await site().proxy.become('working');
    await expectNoFailedAttempt(jobs);
  });
});
