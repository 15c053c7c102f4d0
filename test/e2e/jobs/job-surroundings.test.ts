import { chmod, chown, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { OutputsView } from '../../../src/api/views/views.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, USER } from '../../support/user-without-root.ts';
import { needs } from '../../support/needs/needs.ts';

const LISTEN = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];
const PROGRAMS = ['/bin/sh', '/bin/cat', '/bin/chmod', '/bin/mv', '/bin/rm', '/usr/bin/stat'];
const MAKE_FILES = 'mkdir d; cd d; for mode in 600 644 755; do echo old > $mode; chmod $mode $mode; done';
const CHANGE_FILES = `for folder in d more/d; do
  stat -c %a $folder/*; echo new >> $folder/644; cat $folder/644
  chmod 700 $folder/*; mv $folder moved; rm -r moved
done`;
const CALL_NODE = 'quorate status "$QUORATE_JOB_ID" > /dev/null; echo "$PATH"';
const TRY_TO_WRITE = 'if (: > "${PATH##*:}/new") 2> /dev/null; then echo writable; else echo read-only; fi';

let temp: TempFolder;

beforeAll(async () => {
  // Podman 4 refuses long paths for some of its folders.
  temp = await makeTempFolder('job-surroundings-in-a-long-folder');
  await chmod(temp.path, 0o755);
  await mkdir(join(temp.path, 'tools/sdk'), { recursive: true });
  await writeFile(join(temp.path, 'registries.conf'), '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
});

afterAll(() => temp.remove());

async function makeNode(name: 'root' | 'rootless'): Promise<NodeProcess> {
  const place = join(temp.path, `${name}-place`);
  const folder = join(temp.path, name);
  for (const path of [place, folder]) await mkdir(path);
  if (name === 'rootless') await chown(folder, USER.uid, USER.uid);
  const prefix = name === 'rootless' ? asUserWithoutRoot(place) : [];
  const env = { CONTAINERS_REGISTRIES_CONF: join(temp.path, 'registries.conf') };
  return new NodeProcess({ name, folder, place: { prefix, env, socketPath: null } });
}

/** An image with the libraries of Node, but without Node itself. */
async function serveImage(): Promise<string> {
  const system = join(temp.path, 'system');
  copyPrograms([...PROGRAMS, process.execPath], system);
  await rm(join(system, 'bin/node'));
  return (await startImageRegistry([system])).image;
}

describe.each([
  { name: 'root', flags: ['--job-user', 'nobody'] },
  { name: 'rootless', flags: [] },
] as const)('a job of a $name node', needs('containers'), ({ name, flags }) => {
  let node: NodeProcess;
  let files: object;

  async function run(script: string, spec: object): Promise<string> {
    const { id } = await node.api.submit({ command: ['/bin/sh', '-ec', script], ...spec });
    const job = await node.api.waitFinal(id);
    expect(job, await node.api.logs(id, 'stream=stderr')).toMatchObject({ state: 'succeeded' });
    return await node.api.logs(id);
  }

  beforeAll(async () => {
    node = await makeNode(name);
    await node.start('dev', [
      ...LISTEN,
      ...flags,
      '--sandbox-path',
      join(temp.path, 'tools'),
      '--sandbox-path',
      '/no/such/folder',
    ]);
    const { id: job } = await node.api.submit({ command: ['sh', '-ec', MAKE_FILES], outputs: ['d'] });
    await node.api.waitFinal(job);
    const { rootDigest } = (await node.api.http.get(`/v1/jobs/${job}/outputs`)).json<OutputsView>();
    files = { dependsOn: [{ job }], inputs: { rootDigest, outputsOf: [{ job, at: 'more' }], writable: true } };
  });

  afterAll(() => node.destroy());

  it.each(['process', 'sandbox', 'image'])('changes its inputs and calls the command line: %s', async (isolation) => {
    const where = isolation === 'image' ? { image: { name: await serveImage(), user: '12:13' } } : { isolation };
    expect(await run(CHANGE_FILES, { ...where, ...files })).toBe('600\n644\n755\nold\nnew\n'.repeat(2));
    const spec = { ...where, env: { PATH: '/bin' } };
    const folder = isolation === 'image' ? '/quorate' : join(node.dataDir, 'runner');
    expect(await run(CALL_NODE, { ...spec, commandLine: true })).toBe(`/bin:${folder}/command-line/bin\n`);
    expect(await run('echo "$PATH"', spec)).toBe('/bin\n');
  });

  it('sees what its node adds to sandboxes, which warns about the rest', async () => {
    expect(await run(`ls ${temp.path}/tools`, { isolation: 'sandbox' })).toBe('sdk\n');
    expect((await node.api.cluster()).nodeWarnings?.map(({ code }) => code)).toContain('sandboxPathMissing');
  });

  it.each(['sandbox', 'image'])('cannot change the command line: %s', async (isolation) => {
    const where = isolation === 'image' ? { image: await serveImage() } : { isolation };
    expect(await run(TRY_TO_WRITE, { ...where, commandLine: true })).toBe('read-only\n');
  });
});
