import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { installClient } from '../../support/packages/client-package.ts';
import { checkTypes, readExamples } from '../../support/page-examples.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const PAGE = join(ROOT, 'docs/reference/client.md');

/** The Node of the machine, which the README requires, and which is usually older than that of the project. */
const older = (process.env['PATH'] ?? '')
  .split(':')
  .map((folder) => join(folder, 'node'))
  .find((path) => !path.startsWith(ROOT) && existsSync(path));

/** Static functions, methods of sets, and helpers of iterators. */
const NEWER_THAN_NODE_20 =
  /\b(Promise\.(withResolvers|try)|Array\.fromAsync|(Map|Object)\.groupBy)[(<]|\.(union|intersection|difference)\(|\.(keys|values|entries)\(\)\.(?!next)\w+/g;

const EXEC_PROGRAM = `
import { QuorateClient } from 'quorate/client';
const client = new QuorateClient();
const { id } = await client.jobs.submit({ command: ['sh', '-c', 'echo ready; sleep 600'], resources: { cpu: 0.1 } });
try {
  for await (const _ of client.jobs.logs(id, { follow: true })) break;
  const { output } = await client.jobs.exec(id, { command: ['echo', 'inside'] });
  for await (const { data } of output) process.stdout.write(data);
} finally {
  await client.jobs.cancel(id);
}`;

const examples = await readExamples(PAGE);
const cluster = useSharedCluster({ size: 1 });
let folder: string;

beforeAll(async () => {
  folder = join(cluster().folder, 'program');
  await installClient(folder);
});

async function runProgram(node: string, file: string, token?: string, flags: readonly string[] = []): Promise<string> {
  const { http } = await cluster().node(0).requireFile();
  const env = { ...process.env, QUORATE_URL: http, QUORATE_TOKEN: token ?? (await cluster().adminToken()) };
  return (await run(node, [...flags, file], { cwd: folder, env })).stdout;
}

describe('the package of the client', () => {
  it('has no dependencies', async () => {
    const installed = await readdir(join(folder, 'node_modules'));
    expect(installed.filter((name) => !name.startsWith('.'))).toEqual(['quorate']);
    const files = await readdir(join(folder, 'node_modules/quorate'));
    expect(files.toSorted()).toEqual([
      'LICENSE',
      'README.md',
      'client.d.ts',
      'client.js',
      'files.d.ts',
      'files.js',
      'package.json',
    ]);
    expect(await readFile(join(folder, 'node_modules/quorate/README.md'), 'utf8')).not.toMatch(/\]\((?!http|#)/);
    for (const name of ['client.js', 'client.d.ts']) {
      const text = await readFile(join(folder, 'node_modules/quorate', name), 'utf8');
      expect(text, name).not.toMatch(/^\s*(?:import|export)\b.*from\b|\bimport\s*\(|\brequire\s*\(|^import\b/m);
    }
    const forNode = await readFile(join(folder, 'node_modules/quorate/files.js'), 'utf8');
    expect(forNode).not.toMatch(/^import\b.*from "(?!node:)|\bimport\s*\(["']/m);
  });

  it('type-checks the examples of its page without further packages', async () => {
    const files = examples.map((_, at) => `example-${at}.ts`);
    for (const [at, { code }] of examples.entries()) await writeFile(join(folder, files[at] ?? ''), code);
    expect(await checkTypes(folder, files)).toBe('');
  });

  it('has the types that programs were written against', async () => {
    const program = await readFile(join(import.meta.dirname, 'client-program.ts'), 'utf8');
    await writeFile(join(folder, 'program.ts'), program.replace('../../../src/client/index.ts', 'quorate/client'));
    expect(await checkTypes(folder, ['program.ts'])).toBe('');
    await writeFile(
      join(folder, 'wrong.ts'),
      "import type { JobView } from 'quorate/client';\nexport const job: JobView = {};\n",
    );
    expect(await checkTypes(folder, ['wrong.ts'])).toContain('JobView');
  });

  it('runs on the system version of Node', async () => {
    for (const { name, code, output } of examples) {
      await writeFile(join(folder, 'older.js'), code);
      expect(await runProgram(older ?? '', 'older.js'), name).toBe(output);
    }
  });

  it('runs a command in a job on the system version of Node', async () => {
    await writeFile(join(folder, 'exec.js'), EXEC_PROGRAM);
    const { stdout: version } = await run(older ?? '', ['--version']);
    const flags = version.startsWith('v20.') ? ['--experimental-websocket'] : [];
    expect(await runProgram(older ?? '', 'exec.js', undefined, flags)).toBe('inside\n');
  });

  it('uses none of the common functions that Node 20 lacks', async () => {
    for (const name of ['client.js', 'files.js']) {
      const text = await readFile(join(folder, 'node_modules/quorate', name), 'utf8');
      expect(text.match(NEWER_THAN_NODE_20), name).toBeNull();
    }
  });
});

describe('a program that runs as a job', () => {
  it('maps over items using only its environment, and the jobs become its children', async () => {
    const example = examples.find(({ name }) => name === 'Many jobs 1');
    const file = join(folder, 'parent.js');
    await writeFile(file, example?.code ?? '');
    const { api } = cluster().node(0);
    const { id } = await api.submit({ command: [process.execPath, file], resources: { cpu: 0 } });
    const job = await api.waitFinal(id);
    expect(job.state).toBe('succeeded');
    expect(await api.logs(id)).toEqual(example?.output);
    expect((await api.jobs(`parent=${id}`)).items).toHaveLength(3);
  });
});

describe('the page about the client', () => {
  it('shows the output of each of its programs', async () => {
    const page = await readFile(PAGE, 'utf8');
    expect(examples).toHaveLength(page.split('```js\n').length - 1);
  });

  it.each(examples)('shows the real output below "$name"', async ({ name, code, output }) => {
    const file = `${name.replaceAll(/\W+/g, '-')}.js`;
    await writeFile(join(folder, file), code);
    // A team cannot see the members, and needs nothing but its token for the rest.
    const token = code.includes('client.cluster.') ? undefined : await cluster().node(0).api.teamToken('team');
    expect(await runProgram(process.execPath, file, token)).toBe(output);
  });
});
