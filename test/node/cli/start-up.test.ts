import { execFile } from 'node:child_process';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { answerJson, JOB_ID, jobThatEnds, jobView } from '../../support/command-line/fake-api.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useFakeCommandLine } from '../../support/command-line/use-fake-command-line.ts';

const ROOT = join(import.meta.dirname, '../../..');
const cli = useFakeCommandLine();

const RECORDER = `
import { registerHooks } from 'node:module';
import { writeFileSync } from 'node:fs';
const loaded = [];
registerHooks({ load(url, context, next) { loaded.push(url); return next(url, context); } });
process.on('exit', () => writeFileSync(process.env.LOADED, loaded.join('\\n')));
`;

/** The modules that a run of the program loads, as paths from the project's root. */
async function loadedBy(args: readonly string[]): Promise<readonly string[]> {
  const recorder = join(cli.folder, 'recorder.mjs');
  const list = join(cli.folder, 'loaded');
  await writeFile(recorder, RECORDER);
  const env = cleanEnvironment({ LOADED: list, QUORATE_URL: cli.api.url });
  await promisify(execFile)(process.execPath, ['--import', recorder, join(ROOT, 'node/main.ts'), ...args], { env });
  const urls = (await readFile(list, 'utf8')).split('\n').filter((url) => url.startsWith('file:'));
  return urls.map((url) => url.slice(`file://${ROOT}/`.length));
}

const packagesIn = (files: readonly string[]) =>
  new Set(files.flatMap((file) => /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1] ?? []));
const ownFilesOutside = (files: readonly string[], allowed: readonly RegExp[]) =>
  files.filter((file) => !file.startsWith('node_modules/') && !allowed.some((pattern) => pattern.test(file)));

/** What every start loads: the parser, the declarations of commands and layers, and the constants that these refer to. */
const PARSER = [
  /^node\/(main|program|platform\/threads\/code-cache)\.ts$/,
  /^node\/cli\/(run-program|command-list|main-help)\.ts$/,
  /^node\/cli\/commands\/[\w-]+\/[\w-]+-commands?\.ts$/,
  /^layers\/(index|[\w-]+\/layer|[\w-]+\/cli\/[\w-]+-commands|gitlab\/rules\/pipelines\/statuses)\.ts$/,
  /^node\/cli\/flags\/(add-command|define-command|define-flags|hide-tokens|options|raw-arguments|select-command|with-aliases)\.ts$/,
  /^node\/cli\/terminal\/(command-context|exit-codes|pipe-reader|program-output|result)\.ts$/,
  /^node\/(client\/usage-error|server\/config\/config)\.ts$/,
  /^src\/(api\/views\/event-view|jobs\/(job|queue-settings)|state\/cluster\/policies)\.ts$/,
];

describe('the help', () => {
  it('loads no action, nothing of the server, and only commander', async () => {
    const files = await loadedBy(['--help']);
    expect(files).toContain('node/cli/command-list.ts');
    expect(files).toContain('layers/gitlab/layer.ts');
    expect([...packagesIn(files)]).toEqual(['commander']);
    expect(ownFilesOutside(files, PARSER)).toEqual([]);
  });

  it('ends the program with 0 also after a word of a test command', async () => {
    expect(ownFilesOutside(await loadedBy(['test', 'flaky', '--help']), PARSER)).toEqual([]);
  });
});

describe('a client command', () => {
  it('loads only its own action, and nothing of the server', async () => {
    cli.api.handler = (_request, response) => answerJson(response, jobView());
    const files = await loadedBy(['status', JOB_ID]);
    expect(files).toContain('src/client/client.ts');
    expect([...packagesIn(files)]).toEqual(['commander']);
    const shared = /^src\/|^node\/cli\/(flags|terminal)\/|^node\/client\/(job-exit|light-fetch)\.ts$/;
    expect(ownFilesOutside(files, [...PARSER, shared]).toSorted()).toEqual(['node/cli/commands/jobs/status.ts']);
  });
});

describe('a wrong flag of a node', () => {
  it('is reported before the server is loaded', async () => {
    const failure: unknown = await loadedBy(['dev', '--http', 'nowhere']).catch((error: unknown) => error);
    expect(failure).toMatchObject({ code: 2 });
    const files = (await readFile(join(cli.folder, 'loaded'), 'utf8')).split('\n');
    expect(files.some((file) => file.includes('node_modules/libp2p'))).toBe(false);
    expect(files.some((file) => file.endsWith('node/server/node.ts'))).toBe(false);
  });
});

describe('costs of the bundled `quorate run`', () => {
  const BUNDLE_RECORDER = `process.on('exit', () => require('node:fs').writeFileSync(process.env.LOADED,
  JSON.stringify({ files: Object.keys(require.cache), builtIn: process.moduleLoadList })));`;

  it('are three requests on one connection, four files, and none of the slow modules of Node', async () => {
    const recorder = join(cli.folder, 'recorder.cjs');
    const list = join(cli.folder, 'loaded');
    await writeFile(recorder, BUNDLE_RECORDER);
    const sockets = new Set();
    cli.api.handler = (request, response) => {
      sockets.add(response.socket);
      return jobThatEnds({})(request, response);
    };
    const env = {
      ...cleanEnvironment({ LOADED: list, QUORATE_URL: cli.api.url }),
      NODE_OPTIONS: `--require ${recorder}`,
    };
    await promisify(execFile)(QUORATE, ['run', '--', 'true'], { env });
    expect(cli.api.requests.map(({ path }) => path)).toEqual([
      '/v1/jobs',
      `/v1/jobs/${JOB_ID}/logs`,
      `/v1/jobs/${JOB_ID}`,
    ]);
    expect(sockets.size).toBe(1);
    const loaded = JSON.parse(await readFile(list, 'utf8')) as Record<'files' | 'builtIn', readonly string[]>;
    expect(loaded.files.filter((file) => file !== recorder).length).toBeLessThanOrEqual(4);
    expect(loaded.builtIn).toContain('NativeModule http');
    expect(loaded.builtIn.filter((name) => /crypto\/|undici|webstreams|fs\/promises/.test(name))).toEqual([]);
  });
});

describe('the shell script', () => {
  it('finds the program through relative and absolute links, also without a folder in its name', async () => {
    await mkdir(join(cli.folder, 'a b'));
    await symlink(QUORATE, join(cli.folder, 'a b/first'));
    await symlink('a b/first', join(cli.folder, 'second'));
    const options = { cwd: cli.folder, env: cleanEnvironment({}) };
    expect((await promisify(execFile)('sh', ['second', '--version'], options)).stdout).toMatch(/^quorate \d/);
  });
});
