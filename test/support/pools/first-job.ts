import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { quote } from '../../../src/base/text.ts';
import { programFolder } from '../../node/pools/program-context.ts';
import { QUORATE } from '../nodes/program.ts';
import { fencedBlocks } from '../shell-blocks.ts';

/** The blocks of a page up to its first job, as a script. Its JSON is stored as config.json. */
export function firstExample(page: string): string {
  const all = fencedBlocks(`docs/operations/${page}`);
  const blocks = all.slice(0, all.findIndex(({ text }) => text.includes('quorate run')) + 1);
  const files: Record<string, string | undefined> = {
    json: 'config.json',
    yaml: /\w+\.yaml/.exec(blocks.at(-1)!.text)?.[0],
  };
  const commands = blocks.filter(({ info }) => info.startsWith('sh')).map(({ text }) => text);
  const writes = blocks
    .filter(({ info }) => info in files)
    .map(({ info, text }) => `printf %s ${quote(text)} >${files[info]}\n`);
  return [...writes, ...commands].join('');
}

/** Runs it in a new home folder, with its member in the background, and then deletes its pool. @returns the output */
export async function runExample(example: string, variables: NodeJS.ProcessEnv = {}): Promise<string> {
  const HOME = await programFolder();
  const pool = /pool set (\w+)/.exec(example)?.[1];
  const awaitMember = 'until grep -q "quorate run" log; do kill -0 $! || { cat log >&2; exit 1; }; sleep 1; done';
  const script = `${example.replace(/^quorate (?:up|dev)\b.*/m, (start) => `${start} >log 2>&1 &\n${awaitMember}`)}
quorate pool delete ${pool}
while quorate pool show ${pool} >/dev/null 2>&1; do sleep 1; done
kill $!; wait`;
  const PATH = [dirname(QUORATE), dirname(process.execPath), process.env['PATH']].join(':');
  const env = { PATH, HOME, TMPDIR: HOME, ...variables };
  return (await promisify(execFile)('sh', ['-ec', script], { cwd: HOME, env })).stdout;
}
