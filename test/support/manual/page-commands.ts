import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, it, type TestOptions } from 'vitest';
import { runShell } from '../command-line/run-shell.ts';
import { needs } from '../needs/needs.ts';
import type { Need } from '../needs/requirements.ts';
import { commandsOf, type FencedBlock } from '../shell-blocks.ts';
import { expectOutputsOfPage } from '../shown-output.ts';
import type { Desk } from './use-desk.ts';

/** A page runs up to forty commands, which takes minutes on a busy machine. */
const PAGE_MS = 600_000;

/** What the commands of a page need and do. */
export interface Reader {
  /** What the commands need of the machine, besides curl. */
  readonly needs?: readonly Need[];
  /** Creates what the page assumes. Each line that it prints, `WORD=TEXT`, gives a placeholder of the page its value. */
  readonly before?: string;
  /** Texts of the page that the test replaces with others, as a reader would. */
  readonly replace?: Readonly<Record<string, string>>;
  /** The commands that exit with another code than 0, as the page says. */
  readonly fails?: readonly string[];
  /** Texts that the commands must print, besides the output that the page shows. */
  readonly prints?: readonly string[];
}

export interface Page {
  /** The path of the page in its manual. */
  readonly name: string;
  readonly blocks: readonly FencedBlock[];
  readonly reader: Reader;
}

type Environment = Readonly<Record<string, string>>;

/** Declares a test for each page. The commands of running-a-cluster.md manage the nodes that README.md starts. */
export function testCommands(pages: readonly Page[], desk: () => Desk): void {
  const managing = pages.find(({ name }) => basename(name) === 'running-a-cluster.md');
  for (const page of pages.filter((one) => one !== managing)) {
    const isForTeam = isForUsers(page);
    const isManaged = page.name === 'README.md' && managing !== undefined;
    const names = isManaged ? `${page.name} and ${managing.name}` : page.name;
    it.concurrent(
      `the commands of ${names} work${isForTeam ? " with a team's token" : ''}`,
      optionsOf(page),
      async () => {
        await follow(page, desk(), isForTeam ? { QUORATE_TOKEN: await desk().node.api.teamToken('web') } : {});
        if (isManaged) await follow(managing, desk(), await accessTo(join(desk().folder, 'README.md/q1')));
      },
    );
  }
}

/** Pages for users need no administrator, and no `--project`. */
function isForUsers({ name }: Page): boolean {
  return name.startsWith('docs/guides/') || name === 'docs/reference/api.md';
}

function optionsOf({ blocks, reader }: Page): TestOptions {
  const curl = /\bcurl /.test(commandsOf(blocks)) ? (['curl'] as const) : [];
  return { ...needs(...(reader.needs ?? []), ...curl), timeout: PAGE_MS };
}

async function accessTo(dataFolder: string): Promise<Environment> {
  const { http } = JSON.parse(await readFile(join(dataFolder, 'node.json'), 'utf8')) as { readonly http: string };
  const token = (await readFile(join(dataFolder, 'admin.token'), 'utf8')).trim();
  return { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: token };
}

/** Runs the commands of a page in one shell in a folder of its own, as a reader would who has started a node. */
async function follow({ name, blocks, reader }: Page, desk: Desk, env: Environment): Promise<void> {
  const { before = '', replace = {}, fails = [], prints = [] } = reader;
  const { http } = await desk.node.requireFile();
  const folder = join(desk.folder, basename(name));
  await mkdir(join(folder, 'scripts'), { recursive: true });
  await writeFile(join(folder, 'scripts/quorate'), wrapperOf(desk.node.program), { mode: 0o755 });
  const token = env['QUORATE_TOKEN'];
  const header = token === undefined ? '' : `header = "Authorization: Bearer ${token}"\n`;
  await writeFile(join(folder, '.curlrc'), `fail-with-body\nsilent\nshow-error\n${header}`);
  const shell = { folder, env: { QUORATE_URL: `http://${http}`, ...env } };

  const prepared = await runShell(before, shell);
  expect(prepared.failed, prepared.stderr).toEqual([]);
  let script = commandsOf(blocks).replaceAll('127.0.0.1:8750', http);
  for (const [text, other] of Object.entries(replace)) script = script.replaceAll(text, other);
  const placeholders = new Map(
    [...prepared.stdout.matchAll(/^([A-Z_]+)=(.*)$/gm)].map(([, word = '', text = '']) => [word, text]),
  );
  const fill = (text: string) => text.replaceAll(/\b[A-Z_]+\b/g, (word) => placeholders.get(word) ?? word);

  const { stdout, stderr, failed } = await runShell(fill(script), shell);
  expect(failed, `${name}:\n${stdout}\n${stderr}`).toEqual(fails.map(fill));
  expectOutputsOfPage(blocks, stdout);
  for (const text of prints) expect(stdout).toContain(text);
}

/** `up` runs until it is stopped, in a terminal of its own. Here it continues in the background once it is ready. */
function wrapperOf(program: string): string {
  return `#!/bin/bash
[ "$1" = up ] || exec ${program} "$@"
# A busy test machine must not change the leader between two commands of a page.
export QUORATE_ELECTION=3s
log=$(mktemp ./up-XXXXXX)
${program} "$@" > "$log" 2>&1 &
until grep -q 'Quorate is up' "$log"; do
  kill -0 $! || { cat "$log" >&2; exit 1; }
  sleep 0.1
done
`;
}
