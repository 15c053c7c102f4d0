import { randomBytes, randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ActionCache,
  ContentAddressableStorage,
  Execution,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { JobView } from '../../../src/api/views/views.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../src/content/cas/directory.ts';
import { responseIn, sh, uploadAction } from '../../conformance/remote-execution/client.ts';
import { useBucketCluster } from '../../support/bucket/bucket-cluster.ts';
import { digestOf } from '../../support/digest-of.ts';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { needs } from '../../support/needs/needs.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';
import { expectStatus, NodeApi } from '../../support/nodes/node-api.ts';
import { waitUntil } from '../../support/wait-until.ts';

const PROJECT = 'web';
const READERS = ['node-1', 'worker-1'];
const FILES = ['blob', 'output', 'log', 'layer'] as const;
const BYTES = { 'content-type': 'application/octet-stream' };

/** Returns a text that by default is too long to be kept inline, as a log in the state or in a result of Bazel. */
const newText = (bytes = 100_000): string => randomBytes(bytes / 2).toString('hex');

describe("a team's content that has left the disks, after a restart", needs('s3'), () => {
  const site = useBucketCluster({ size: 1, flags: ['--blob-space', '16MiB', ...LONG_LEASE] });
  let team: NodeApi;
  let client: QuorateClient;
  let grpc: GrpcClient;

  beforeAll(async () => {
    const { cluster } = site();
    const node = cluster.node(0);
    const worker = await cluster.launchWorker();
    await Promise.all([site().setStorage(), cluster.runnerOf(worker)]);
    const token = await node.api.teamToken(PROJECT);
    const file = await node.requireFile();
    team = new NodeApi(`http://${file.http}`, token);
    client = new QuorateClient({ urls: [file.http], token });
    grpc = new GrpcClient(file.grpc ?? '', token);
  });

  afterAll(() => {
    team?.close();
    grpc?.close();
  });

  function submit(machine: string, script: string, more: object = {}): Promise<JobView> {
    const place = { constraints: [`host == ${machine}`], resources: { cpu: 0.1 } };
    return team.submit({ command: ['sh', '-c', script], ...place, ...more });
  }

  /** @returns the log of a job that succeeds with its first attempt */
  async function logOf({ id }: JobView): Promise<string> {
    expect(await team.waitFinal(id)).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
    return await team.logs(id);
  }

  function reasonOfWait({ id }: JobView): Promise<string> {
    const explain = async () => (await team.http.get(`/v1/jobs/${id}/explain`)).json<{ readonly waitsFor?: string }>();
    return waitUntil('a reason', async () => (await explain()).waitsFor ?? null);
  }

  /** @returns the path for reading it */
  async function putBlob(bytes: Buffer): Promise<string> {
    const { hash } = digestOf(bytes);
    await client.blobs.put(hash, () => bytes);
    return `/v1/blobs/sha256/${hash}`;
  }

  /** The inputs of a job, with the text as `file`. */
  async function putInputs(text: string): Promise<{ readonly rootDigest: string }> {
    const file = Buffer.from(text);
    const files = [{ name: 'file', digest: digestOf(file), executable: false, mode: null }];
    const folder = Buffer.from(encodeDirectory({ files, directories: [], symlinks: [] }));
    await Promise.all([putBlob(file), putBlob(folder)]);
    return { rootDigest: formatName(digestOf(folder)) };
  }

  /** Stores new content through each entrance. A machine keeps what it has used, so no reader has seen its content. */
  async function storeContent() {
    const texts = {
      blob: newText(2_000_000),
      output: newText(),
      log: newText(),
      layer: newText(),
      entry: newText(),
      cache: newText(),
      action: newText(),
    };
    const layer = formatName(digestOf(Buffer.from(texts.layer)));
    const repository = `/v2/${PROJECT}/app/blobs`;
    const entry = `/cache/${PROJECT}/${randomUUID()}`;
    const pushed = await team.http.send('POST', `${repository}/uploads/?digest=${layer}`, {
      body: texts.layer,
      headers: BYTES,
    });
    expectStatus(pushed, 201);
    expectStatus(await team.http.send('PUT', entry, { body: texts.entry, headers: BYTES }), 200);

    const caches = [{ key: randomUUID(), path: 'cache' }];
    const files = {
      output: await putInputs(texts.output),
      log: await putInputs(texts.log),
      cache: await putInputs(texts.cache),
    };
    const writers = await Promise.all([
      submit('worker-1', 'cp file out', { inputs: files.output, outputs: ['out'] }),
      submit('worker-1', 'cat file', { inputs: files.log }),
      submit('worker-1', 'mkdir cache; cp file cache', { inputs: files.cache, caches }),
    ]);
    await Promise.all(writers.map(logOf));
    const actionDigest = await uploadAction(grpc, {
      command: sh('cp in out', { outputPaths: ['out'] }),
      inputs: { in: texts.action },
    });
    const action = { instanceName: PROJECT, actionDigest };
    const { result } = await responseIn(grpc.service(Execution).execute(action));

    const inputs = READERS.map(async (machine) => {
      const text = newText();
      return { machine, text, root: await putInputs(text) };
    });
    return {
      texts,
      paths: {
        blob: await putBlob(Buffer.from(texts.blob)),
        output: `/v1/jobs/${writers[0].id}/outputs/out`,
        log: `/v1/jobs/${writers[1].id}/logs`,
        layer: `${repository}/${layer}`,
        entry,
      },
      caches: caches.map((cache) => ({ ...cache, mode: 'read' })),
      inputs: await Promise.all(inputs),
      action,
      actionOutput: result?.outputFiles[0]?.digest ?? expect.unreachable(),
    };
  }

  it('is awaited and never called missing while the bucket is stopped, and then read through each entrance', async () => {
    const { cluster, proxy } = site();
    const { texts, paths, caches, inputs, action, actionOutput } = await storeContent();
    await site().displaceBlobs();
    await cluster.node(0).killNode();
    // The member would keep its own files of archived logs for some more minutes.
    await rm(join(cluster.node(0).dataDir, 'hosted'), { recursive: true });
    await cluster.restart(cluster.node(0));
    const cas = grpc.service(ContentAddressableStorage);
    const actionCache = grpc.service(ActionCache);
    const findMissing = () => cas.findMissingBlobs({ instanceName: PROJECT, blobDigests: [actionOutput] });
    await waitUntil('the member to load its catalog', findMissing);

    await proxy.become('stopped');
    const readers = await Promise.all(inputs.map(({ machine, root }) => submit(machine, 'cat file', { inputs: root })));
    const withoutCache = await submit('node-1', 'test ! -e cache', { caches });
    const batchRead = cas.batchReadBlobs({ instanceName: PROJECT, digests: [actionOutput] });
    batchRead.catch(() => {});
    const refusal = { status: 503, text: expect.stringContaining('the bucket has failed') };
    await Promise.all(FILES.map(async (name) => expect(await team.http.get(paths[name]), name).toMatchObject(refusal)));
    expectStatus(await team.http.get(paths.entry), 404);
    expect(await codeOf(actionCache.getActionResult(action))).toBe(status.NOT_FOUND);
    expect((await findMissing()).missingBlobDigests).toEqual([]);
    await logOf(withoutCache);
    for (const reader of readers) expect(await reasonOfWait(reader)).toMatch(/^its inputs: the bucket has failed/);

    await proxy.become('working');
    expect(Buffer.from((await batchRead).responses[0]?.data ?? []).toString()).toBe(texts.action);
    expect(await Promise.all(readers.map(logOf))).toEqual(inputs.map(({ text }) => text));
    for (const name of [...FILES, 'entry'] as const)
      expect(expectStatus(await team.http.get(paths[name]), 200).text, name).toBe(texts[name]);
    expect(await logOf(await submit('node-1', 'cat cache/file', { caches }))).toBe(texts.cache);
    expect(await actionCache.getActionResult(action)).toMatchObject({ outputFiles: [{ digest: actionOutput }] });
  });
});
