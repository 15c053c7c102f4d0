import { chmodSync, chownSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { scanFolder } from '../../../node/blobs/trees/index.ts';
import { MIN_LENT_INPUTS } from '../../../node/worker/trees/inputs/input-loans.ts';
import { downloadOutputs, uploadFolder } from '../../../node/client/files.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { PROTECTED_LABEL } from '../../../src/jobs/caches.ts';
import { hostSystem } from '../../node/runner/isolation/host-image.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { needs } from '../../support/needs/needs.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { unpackRelease } from '../../support/nodes/other-versions.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { randomRuns, SEED } from '../../support/random-runs.ts';
import { ballast, type ModelEntry, type ModelFolder, RELATED_TREES, writeModel } from '../../support/random-trees.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, USER } from '../../support/user-without-root.ts';
import { waitUntil } from '../../support/wait-until.ts';

const JOB = readFileSync(new URL('file-operations.pl', import.meta.url), 'utf8');
const OPERATIONS = [...JOB.matchAll(/^ {2}(\w+) +=> sub/gm)].map(([, name]) => name);
const OPERATION = fc.tuple(fc.constantFrom(...OPERATIONS), fc.nat(30), fc.nat(30)).map((words) => words.join(','));
const BALLAST = ballast(MIN_LENT_INPUTS.entries);
const file = (text: string, mode = 0o644): ModelEntry => ({ kind: 'file', text, mode });
const folder = (entries: ModelFolder): ModelEntry => ({ kind: 'folder', entries });
const WITH_UMASK_OF_PACKAGES = ['sh', '-c', 'umask 077; exec "$@"', 'sh'];
const PROJECT = { lib: folder({ deep: folder({ a: file('a'), b: file('b') }), c: file('c') }) };

describe.each(['with', 'without'])('the kept inputs of a node %s root', needs('containers'), (root) => {
  const system = needs('containers').skip ? '' : hostSystem();
  let temp: TempFolder;
  let data: string;
  let node: NodeProcess;
  let client: QuorateClient;

  function makeDataFolder(): void {
    data = mkdtempSync(join(temp.path, 'node-'));
    if (root === 'without') chownSync(data, USER.uid, USER.uid);
  }

  async function startNode(program = QUORATE): Promise<void> {
    const place = mkdtempSync(join(temp.path, 'place-'));
    chmodSync(place, 0o755);
    const env = { CONTAINERS_REGISTRIES_CONF: join(temp.path, 'registries.conf') };
    const umask = program === QUORATE ? WITH_UMASK_OF_PACKAGES : [];
    const prefix = [...(root === 'with' ? [] : asUserWithoutRoot(place)), ...umask];
    node = new NodeProcess({ name: 'node', folder: data, place: { prefix, env, socketPath: null } });
    node.program = program;
    await node.start('dev', ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
    client = new QuorateClient({
      urls: [(await node.requireFile()).http],
      token: await node.readSecret('admin.token'),
    });
  }

  beforeAll(async () => {
    temp = await makeTempFolder('kept');
    chmodSync(temp.path, 0o755);
    makeDataFolder();
    writeFileSync(join(temp.path, 'registries.conf'), '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
    await startNode();
  });

  afterAll(async () => {
    node.destroy();
    await temp.remove();
  });

  const newPath = () => join(mkdtempSync(join(temp.path, 'tree-')), 'tree');

  async function upload(tree: ModelFolder, withBallast = true): Promise<string> {
    const path = newPath();
    writeModel(withBallast ? { ...tree, ballast: BALLAST } : tree, path);
    return await uploadFolder(client, path);
  }

  async function listOutputs(id: string) {
    const root = newPath();
    await downloadOutputs(client, id, root);
    const entries = await Array.fromAsync(scanFolder(root));
    return entries
      .filter(({ path }) => !path.startsWith('ballast'))
      .map((entry) =>
        entry.kind === 'file'
          ? { path: entry.path, mode: entry.mode, text: readFileSync(entry.source, 'utf8') }
          : entry,
      );
  }

  const pathsOf = async (id: string) => (await listOutputs(id)).map(({ path }) => path);

  async function run(script: string, spec: object = {}, tree: ModelFolder = PROJECT) {
    const inputs = { rootDigest: await upload(tree) };
    const { id } = await node.api.submit({ command: ['sh', '-ec', script], isolation: 'sandbox', inputs, ...spec });
    const job = await node.api.waitFinal(id);
    return { ...job, log: await node.api.logs(id) };
  }

  const placeOf = async (isolation: string) =>
    isolation === 'image' ? { image: (await startImageRegistry([system])).image, isolation: undefined } : { isolation };

  it.each(['sandbox', 'image'])('each job in a %s sees and leaves what it would in a new folder', async (isolation) => {
    const place = await placeOf(isolation);
    const [trees = []] = await fc.sample(RELATED_TREES, { seed: SEED, numRuns: 1 });
    const step = fc.record({
      tree: fc.constantFrom(...trees),
      operations: fc.array(OPERATION, { minLength: 12, maxLength: 20 }),
      writable: fc.constantFrom(false, true, true),
      end: fc.constantFrom([], [], [], ['die,0,0']),
      project: fc.constantFrom('one', 'one', 'one', 'other'),
    });
    for (const { tree, operations, writable, end, project } of await fc.sample(step, {
      seed: SEED,
      numRuns: randomRuns(8),
    })) {
      const observe = async (withBallast: boolean) => {
        const { id } = await node.api.submit({
          ...place,
          project,
          command: ['perl', '-e', JOB, ...operations, ...end],
          inputs: { rootDigest: await upload(tree, withBallast), writable },
          env: { MACHINE: machine() },
          outputs: ['.'],
        });
        const { state } = await node.api.waitFinal(id);
        return { state, log: await node.api.logs(id), outputs: await listOutputs(id) };
      };
      const inKept = await observe(true);
      const inNew = await observe(false);
      expect(inNew.state).toBe(end.length === 0 ? 'succeeded' : 'failed');
      expect(inKept).toEqual(inNew);
    }
  });

  it.each(['sandbox', 'image'])('pass from a job in a %s only to jobs of the same trust', async (isolation) => {
    const place = await placeOf(isolation);
    const command = ['perl', '-e', 'print join " ", (stat "key")[1, 10]'];
    const tree = { ...PROJECT, key: file(isolation, 0o600) };
    // A new time for the inputs would change the ctime by which the file is recognised.
    const env = { QUORATE_INPUT_TIME: 'fixed' };
    const identityOfFile = async (spec: object) => (await run('', { ...place, command, env, ...spec }, tree)).log;
    // The folder returns after the end of its job is committed, so the next job may come before it.
    const seen = new Set<string>();
    await waitUntil('a job to get the files of an earlier one', async () => {
      const identity = await identityOfFile({ project: 'one' });
      return seen.size === seen.add(identity).size || null;
    });
    expect(seen).not.toContain(await identityOfFile({ project: 'other' }));
    expect(seen).not.toContain(await identityOfFile({ project: 'one', labels: { [PROTECTED_LABEL]: 'true' } }));
  });

  it.each([true, false])('have locks of their own, with many files: %s', async (withBallast) => {
    const inputs = { rootDigest: await upload(PROJECT, withBallast) };
    const lock = 'exec 9<lib/c; flock --nonblock 9; echo locked';
    const holder = { command: ['sh', '-ec', `${lock}; sleep 600`], isolation: 'sandbox', inputs } as const;
    const { id } = await node.api.submit({ ...holder, resources: { cpu: 0.1 } });
    await untilLogged(id, 'locked');
    expect((await run(lock, { inputs, resources: { cpu: 0.1 } })).log).toBe('locked\n');
    await node.api.cancel(id);
  });

  it('are not changed by a process that the previous job has left', async () => {
    const inputs = { rootDigest: await upload(PROJECT), writable: true };
    const script = 'cat lib/c; (while :; do echo changed >lib/c; done >/dev/null 2>&1 &)';
    for (let job = 0; job < 4; job += 1) expect((await run(script, { inputs })).log).toBe('c');
  });

  it('are found as outputs by patterns and through links, unless the job has removed them', async () => {
    const script = `rm lib/deep/a; ln -s "$PWD/lib/deep" link; ln -s "$PWD/lib/c" absolute`;
    const { id } = await run(script, { outputs: ['link/*', 'lib/deep/a', 'lib/?', 'absolute'] });
    expect(await pathsOf(id)).toEqual(['absolute', 'lib', 'lib/c', 'link', 'link/b']);
  });

  it('are complete in a cache into which the job has moved them', async () => {
    const caches = [{ key: 'moved', path: 'lib/cache' }];
    const move = `mkdir lib/cache; rm lib/deep/a; mv lib/deep lib/cache/deep`;
    expect(await run(move, { caches })).toMatchObject({ state: 'succeeded', log: '' });
    const { log } = await run(`find lib ! -type d | sort`, { caches });
    expect(log).toBe('lib/c\nlib/cache/deep/b\nlib/deep/a\nlib/deep/b\n');
  });

  it('are not taken for the file that an earlier job has moved into a cache', async () => {
    const caches = [{ key: 'file', path: 'cache', mode: 'resident' }];
    const inputs = { rootDigest: await upload(PROJECT), writable: true };
    const move = `mkdir -p cache; mv lib/c cache/c; echo changed >cache/c`;
    for (let job = 0; job < 3; job += 1)
      expect(await run(move, { caches, inputs })).toMatchObject({ state: 'succeeded', log: '' });
  });

  it('are not hidden by a cache or a working directory', async () => {
    const { log } = await run('ls lib/deep', { caches: [{ key: 'moved', path: 'lib/deep' }] });
    expect(log).toBe('a\nb\n');
    const { attempts } = await run('true', { workdir: 'lib/c' });
    expect(attempts.at(-1)?.reason).toBe("workdir lib/c leaves the job's work folder");
  });

  it.each([true, false])('have open folders, and links of the job, with many files: %s', async (withBallast) => {
    const tree = { ...PROJECT, link: { kind: 'link', target: 'lib/c' } } as const;
    const inputs = { rootDigest: await upload(tree, withBallast), writable: true };
    expect((await run('stat -c %a lib lib/deep; touch -h link', { inputs })).log).toBe('755\n755\n');
  });

  it('find the folders of a kept cache as old as those of a fetched one', async () => {
    const spec = { caches: [{ key: 'dated', path: 'up/cache' }], inputs: undefined };
    await run('mkdir -p up/cache/deep; echo 1 >up/cache/deep/file', spec);
    for (let job = 0; job < 3; job += 1)
      expect((await run('stat -c %Y up up/cache up/cache/deep | uniq', spec)).log).toBe(
        `${Date.UTC(1999, 0) / 1000}\n`,
      );
  });

  it('leave the builds folder to the user of the job', async () => {
    expect((await run('test -O /builds && echo own', { buildsFolder: true })).log).toBe('own\n');
  });

  it('are given to the user of an image', async () => {
    const image = { name: (await startImageRegistry([system])).image, user: 'app' };
    const command = ['perl', '-e', 'rename("lib/deep", "lib/moved") or die $!; print <lib/moved/*>'];
    expect((await run('', { image, isolation: undefined, command })).log).toBe('lib/moved/alib/moved/b');
  });

  it('do not keep a missing program from being named', async () => {
    const { attempts } = await run('', { command: ['./missing'] });
    expect(attempts.at(-1)).toMatchObject({ exitCode: 127, reason: 'command not found: ./missing' });
  });

  it('need not be large for a program to be found through a link to their path in the sandbox', async () => {
    const path = newPath();
    writeModel({ tool: file('echo found', 0o755), link: { kind: 'link', target: '/quorate/work/tool' } }, path);
    const inputs = { rootDigest: await uploadFolder(client, path) };
    expect((await run('', { command: ['./link'], inputs })).log).toBe('found\n');
  });

  it('leave a cancelled job its grace period', async () => {
    const script = `trap 'sleep 0.3; echo ended; exit' TERM; echo started; while :; do sleep 0.1 || :; done`;
    const inputs = { rootDigest: await upload(PROJECT) };
    const { id } = await node.api.submit({ command: ['sh', '-ec', script], isolation: 'sandbox', inputs });
    await untilLogged(id, 'started');
    await node.api.cancel(id);
    await node.api.waitFinal(id);
    expect(await node.api.logs(id)).toContain('ended');
  });

  it('stay with a job while its node is killed, and no later job sees its changes', async () => {
    const script = `mv lib/deep moved; echo started; until [ -e moved/go ]; do sleep 0.1; done`;
    const inputs = { rootDigest: await upload(PROJECT) };
    const { id } = await node.api.submit({
      command: ['sh', '-ec', script],
      isolation: 'sandbox',
      inputs,
      outputs: ['lib', 'moved', 'renamed'],
    });
    await untilLogged(id, 'started');
    await node.killNode();
    await startNode();
    expect((await run('find lib moved -type f 2>/dev/null | sort')).log).toBe('lib/c\nlib/deep/a\nlib/deep/b\n');
    await Array.fromAsync(
      (await client.jobs.exec(id, { command: ['perl', '-e', 'rename "lib", "renamed"; mkdir "moved/go"'] })).output,
    );
    expect((await node.api.waitFinal(id)).state).toBe('succeeded');
    expect(await pathsOf(id)).toEqual(['moved', 'moved/a', 'moved/b', 'moved/go', 'renamed', 'renamed/c']);
  });

  it('of a job that version 0.5 has started on an overlay are among its outputs and caches after an upgrade', async () => {
    node.destroy();
    makeDataFolder();
    await startNode(await unpackRelease('ec2a9d79', temp.path));
    const script = `grep -q " /quorate/work .* overlay " /proc/self/mountinfo
      mkdir cache; rm lib/deep/a; mv lib/deep cache/deep; echo started; until [ -e go ]; do sleep 0.1; done`;
    const caches = [{ key: 'moved', path: 'cache' }];
    const inputs = { rootDigest: await upload(PROJECT) };
    const spec = { command: ['sh', '-ec', script], isolation: 'sandbox', inputs, caches, outputs: ['lib'] } as const;
    const { id } = await node.api.submit(spec);
    await untilLogged(id, 'started');
    await node.killNode();
    await startNode();
    await Array.fromAsync((await client.jobs.exec(id, { command: ['touch', 'go'] })).output);
    expect((await node.api.waitFinal(id)).state).toBe('succeeded');
    expect(await pathsOf(id)).toEqual(['lib', 'lib/c']);
    expect((await run('find cache -type f', { caches })).log).toBe('cache/deep/b\n');
  });

  function untilLogged(id: string, text: string): Promise<unknown> {
    return waitUntil(text, async () => (await node.api.logs(id).catch(() => '')).includes(text) || null);
  }
});
