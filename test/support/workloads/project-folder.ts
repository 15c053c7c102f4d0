import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { makeTempFolder } from '../temp-folder.ts';

type Files = Readonly<Record<string, string | Uint8Array>>;

/** A folder with these files for the current test. */
export async function projectFolder(files: Files) {
  const temp = await makeTempFolder('project');
  onTestFinished(() => temp.remove());
  const { path } = temp;
  const write = (some: Files) => {
    for (const [name, content] of Object.entries(some)) {
      mkdirSync(dirname(join(path, name)), { recursive: true });
      writeFileSync(join(path, name), content);
    }
  };
  const identity = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.org'];
  const git = (...args: readonly string[]) =>
    execFileSync('git', [...identity, ...args], { cwd: path, encoding: 'utf8', stdio: 'pipe' }).trim();
  const commit = (message = 'Change') => {
    git('init', '--initial-branch=main');
    git('add', '--all');
    git('commit', '--allow-empty', '--message', message);
    return git('rev-parse', 'HEAD');
  };
  write(files);
  return { path, write, git, commit };
}
