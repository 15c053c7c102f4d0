import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MIN_LENT_INPUTS } from '../../../node/blobs/trees/input-loans.ts';
import { downloadOutputs, uploadFolder } from '../../../node/client/files.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { hostSystem } from '../../node/runner/isolation/host-image.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { needs } from '../../support/needs/needs.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { randomRuns, SEED } from '../../support/random-runs.ts';
import { ballast, type ModelEntry, type ModelFolder, RELATED_TREES, writeModel } from '../../support/random-trees.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, USER } from '../../support/user-without-root.ts';
import { waitUntil } from '../../support/wait-until.ts';

/**
 * Lists its folder, changes it as its arguments say, and lists it again. A change names its entries by their position,
 * and goes directly to the system call, which has no fallback like that of `mv`.
 */
const JOB = String.raw`
$| = 1;
sub entries { my $at = shift; opendir(my $in, $at) or die "$at: $!";
  map { ("$at/$_", -l "$at/$_" || !-d _ ? () : entries("$at/$_")) } sort grep { !/^(\.\.?|ballast)$/ } readdir $in }
sub describe { return 'link to ' . readlink if -l; return 'folder' if -d;
  open(my $in, '<', $_) or die "$_: $!"; local $/; my $text = <$in>;
  sprintf '%o, %d bytes: %s', (stat $in)[2] & 0555, length $text, substr($text, -9) }
sub list { print "$_ ", describe(), "\n" for entries('.'); print "--\n" }
sub remove { my $at = shift; return unlink $at if -l $at || !-d $at; -l $_ || !-d $_ ? unlink : rmdir for reverse entries($at); rmdir $at }
sub create { my ($at, $mode) = @_; open(my $out, $mode, $at) or return; print $out 'written'; close $out }
open(my $mounts, '<', '/proc/self/mountinfo');
die 'its inputs are not mounted' if $ENV{IS_JOB} && !grep m{ /quorate/work .* overlay }, <$mounts>;
list();
for (@ARGV) {
  my ($change, $one, $other) = split /,/;
  my @all = entries('.') or last;
  my @folders = ('.', grep { !-l && -d } @all);
  my ($path, $folder) = ($all[$one % @all], $folders[$other % @folders]);
  my $done = $change eq 'rename' ? rename($path, "$folder/new")
    : $change eq 'move' ? rename($folders[-1 - $one % @folders], $all[$other % @all])
    : $change eq 'remove' ? remove($path)
    : $change eq 'replace' ? remove($path) && mkdir($path)
    : $change eq 'create' ? create("$folder/created$one", '>')
    : $change eq 'append' ? !-l $path && create($path, '>>')
    : kill('KILL', $$) && exit 9;
  print "$change $path $folder: ", $done ? 'done' : 'refused', "\n";
}
list();`;

const CHANGES = ['rename', 'rename', 'move', 'remove', 'replace', 'create', 'append'];
const CHANGE = fc.tuple(fc.constantFrom(...CHANGES), fc.nat(30), fc.nat(30)).map((words) => words.join(','));
const BALLAST = ballast(MIN_LENT_INPUTS.entries);
const file = (text: string, mode = 0o644): ModelEntry => ({ kind: 'file', text, mode });
const folder = (entries: ModelFolder): ModelEntry => ({ kind: 'folder', entries });
const PROJECT = { lib: folder({ deep: folder({ a: file('a'), b: file('b') }), c: file('c') }) };

describe.each(['with', 'without'])('the kept inputs of a node %s root', needs('containers'), (root) => {
  const system = needs('containers').skip ? '' : hostSystem();
  let temp: TempFolder;
  let node: NodeProcess;
  let client: QuorateClient;

  async function startNode(): Promise<void> {
    const place = mkdtempSync(join(temp.path, 'place-'));
    chmodSync(place, 0o755);
    const env = { CONTAINERS_REGISTRIES_CONF: join(temp.path, 'registries.conf') };
    const prefix = root === 'with' ? [] : asUserWithoutRoot(place);
    node = new NodeProcess({ name: 'node', folder: join(temp.path, 'node'), place: { prefix, env, socketPath: null } });
    await node.start('dev', ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
    client = new QuorateClient({
      urls: [(await node.requireFile()).http],
      token: await node.readSecret('admin.token'),
    });
  }

  beforeAll(async () => {
    temp = await makeTempFolder('kept');
    chmodSync(temp.path, 0o755);
    mkdirSync(join(temp.path, 'node'));
    if (root === 'without') chownSync(join(temp.path, 'node'), USER.uid, USER.uid);
    writeFileSync(join(temp.path, 'registries.conf'), '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
    await startNode();
  });

  afterAll(async () => {
    node.destroy();
    await temp.remove();
  });

  const newPath = () => join(mkdtempSync(join(temp.path, 'tree-')), 'tree');

  async function upload(tree: ModelFolder): Promise<{ readonly path: string; readonly rootDigest: string }> {
    const path = newPath();
    writeModel({ ...tree, ballast: BALLAST }, path);
    return { path, rootDigest: await uploadFolder(client, path) };
  }

  const runHere = (path: string, changes: readonly string[] = []): string =>
    execFileSync('perl', ['-e', JOB, ...changes], { cwd: path, encoding: 'utf8' });

  async function listOutputs(id: string): Promise<string> {
    const path = newPath();
    await downloadOutputs(client, id, path);
    return runHere(path);
  }

  async function run(script: string, spec: object = {}, tree: ModelFolder = PROJECT) {
    const inputs = { rootDigest: (await upload(tree)).rootDigest };
    const { id } = await node.api.submit({ command: ['sh', '-ec', script], isolation: 'sandbox', inputs, ...spec });
    const job = await node.api.waitFinal(id);
    return { ...job, log: await node.api.logs(id) };
  }

  const IS_MOUNTED = 'grep -q " /quorate/work .* overlay " /proc/self/mountinfo';

  it.each(['sandbox', 'image'])('each job in a %s sees and leaves what it would in a copy', async (isolation) => {
    const where = isolation === 'image' ? { image: (await startImageRegistry([system])).image } : { isolation };
    const [trees = []] = fc.sample(RELATED_TREES, { seed: SEED, numRuns: 1 });
    const step = fc.record({
      tree: fc.constantFrom(...trees),
      changes: fc.array(CHANGE, { minLength: 6, maxLength: 10 }),
      end: fc.constantFrom('readOnly', 'writable', 'writable', 'killed'),
    });
    for (const { tree, changes, end } of fc.sample(step, { seed: SEED, numRuns: randomRuns(8) })) {
      const { path, rootDigest } = await upload(tree);
      const made = end === 'readOnly' ? changes.filter((change) => !change.startsWith('append')) : changes;
      const { id } = await node.api.submit({
        ...where,
        command: ['perl', '-e', JOB, ...made, ...(end === 'killed' ? ['die,0,0'] : [])],
        inputs: { rootDigest, writable: end !== 'readOnly' },
        env: { IS_JOB: '1' },
        outputs: ['.'],
      });
      const expected = runHere(path, made);
      const { state } = await node.api.waitFinal(id);
      const log = await node.api.logs(id);
      if (end === 'killed') {
        expect(state).toBe('failed');
        expect(expected.startsWith(log)).toBe(true);
        expect(log.includes('--')).toBe(true);
      } else {
        expect(state).toBe('succeeded');
        expect(log).toEqual(expected);
      }
      expect(await listOutputs(id)).toBe(runHere(path));
    }
  });

  it('are mounted at the same path for each job, and are the same files', async () => {
    const script = `${IS_MOUNTED}; pwd -P; stat -c '%i %w' lib/c; ./tool; cat key`;
    const tree = { ...PROJECT, tool: file('echo tool', 0o755), key: file('key', 0o600) };
    const first = await run(script, {}, tree);
    expect(first.log).toMatch(/^\/quorate\/work\n\d+ .*\ntool\nkey$/);
    // The folder returns after the end of its job is committed, so the next job may come before it.
    const logs = new Set([first.log]);
    await waitUntil('a job to get the files of an earlier one', async () => {
      const { log } = await run(script, {}, { ...tree, other: file(String(logs.size)) });
      return logs.size === logs.add(log).size || null;
    });
  });

  it('are found as outputs by patterns and through links, unless the job has removed them', async () => {
    const script = `${IS_MOUNTED}; rm lib/deep/a; ln -s "$PWD/lib/deep" link; ln -s "$PWD/lib/c" absolute`;
    const { id } = await run(script, { outputs: ['link/*', 'lib/deep/a', 'lib/?', 'absolute'] });
    const listed = (await listOutputs(id)).split('--')[0]?.match(/^\S+( link to \S+)?/gm);
    expect(listed).toEqual(['./absolute link to lib/c', './lib', './lib/c', './link', './link/b']);
  });

  it('are complete in a cache into which the job has moved them', async () => {
    const caches = [{ key: 'moved', path: 'lib/cache' }];
    const move = `${IS_MOUNTED}; mkdir lib/cache; rm lib/deep/a; mv lib/deep lib/cache/deep`;
    expect(await run(move, { caches })).toMatchObject({ state: 'succeeded', log: '' });
    const { log } = await run(`${IS_MOUNTED}; find lib ! -type d | sort`, { caches });
    expect(log).toBe('lib/c\nlib/cache/deep/b\nlib/deep/a\nlib/deep/b\n');
  });

  it('are not taken for the file that an earlier job has moved into a cache', async () => {
    const caches = [{ key: 'file', path: 'cache', mode: 'resident' }];
    const inputs = { rootDigest: (await upload(PROJECT)).rootDigest, writable: true };
    const move = `${IS_MOUNTED}; mkdir -p cache; mv lib/c cache/c; echo changed >cache/c`;
    for (let job = 0; job < 3; job += 1)
      expect(await run(move, { caches, inputs })).toMatchObject({ state: 'succeeded', log: '' });
  });

  it('can be renamed after the job has made their folders read-only', async () => {
    const rename = `perl -e 'rename("lib", "moved") or die $!'`;
    const { log } = await run(`${IS_MOUNTED}; chmod 555 lib lib/deep; ${rename}; stat -c '%a %n' moved moved/deep`);
    expect(log).toBe('555 moved\n555 moved/deep\n');
  });

  it('get no further entry when the job renames a folder that it has given to another user', async () => {
    const { image } = await startImageRegistry([system]);
    const script = 'chown(1234, 1235, "lib/deep") or die $!; rename("lib/deep", "lib/moved"); print <lib/.[!.]*>';
    expect(await run('', { image, isolation: undefined, command: ['perl', '-e', script] })).toMatchObject({
      state: 'succeeded',
      log: '',
    });
  });

  it('are not mounted where the upper layer would hide one', async () => {
    const { log } = await run('ls lib/deep', { caches: [{ key: 'moved', path: 'lib/deep' }] });
    expect(log).toBe('a\nb\n');
    const { attempts } = await run('true', { workdir: 'lib/c' });
    expect(attempts.at(-1)?.reason).toBe("workdir lib/c leaves the job's work folder");
  });

  it('are given to the user of an image as copies', async () => {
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
    const script = `${IS_MOUNTED}; trap 'sleep 0.3; echo ended; exit' TERM; echo started; while :; do sleep 0.1 || :; done`;
    const inputs = { rootDigest: (await upload(PROJECT)).rootDigest };
    const { id } = await node.api.submit({ command: ['sh', '-ec', script], isolation: 'sandbox', inputs });
    await untilLogged(id, 'started');
    await node.api.cancel(id);
    await node.api.waitFinal(id);
    expect(await node.api.logs(id)).toContain('ended');
  });

  it('stay with a job while its node is killed, and no later job sees its changes', async () => {
    const script = `${IS_MOUNTED}; mv lib/deep moved; echo started; until [ -e moved/go ]; do sleep 0.1; done`;
    const inputs = { rootDigest: (await upload(PROJECT)).rootDigest };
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
    const listed = (await listOutputs(id)).split('--')[0]?.match(/^\S+/gm);
    expect(listed).toEqual(['./moved', './moved/a', './moved/b', './moved/go', './renamed', './renamed/c']);
  });

  function untilLogged(id: string, text: string): Promise<unknown> {
    return waitUntil(text, async () => (await node.api.logs(id).catch(() => '')).includes(text) || null);
  }
});
