import { execFileSync } from 'node:child_process';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { completionScript } from '../../../../../node/cli/commands/program/completion.ts';
import { ProgramOutput } from '../../../../../node/cli/terminal/program-output.ts';
import { buildProgram } from '../../../../../node/cli/run-program.ts';
import { PROGRAM } from '../../../../../node/program.ts';
import { listedCommands } from '../../../../support/command-line/listed-commands.ts';

const streams = {
  stdin: new PassThrough(),
  stdout: new ProgramOutput(new PassThrough()),
  stderr: new ProgramOutput(new PassThrough()),
};
const program = buildProgram(
  { env: {}, ...streams, onSignal: () => () => undefined, onExit: () => () => undefined, program: PROGRAM },
  () => undefined,
);

/** What bash offers when the last word is completed. */
function inBash(...words: readonly string[]): readonly string[] {
  const script = `${completionScript('bash', program)}
quorate() { echo "id-of-$4"; }
COMP_WORDS=(quorate "$@"); COMP_CWORD=$#; _quorate; printf '%s\\n' "\${COMPREPLY[@]}"`;
  const stdout = execFileSync('bash', ['-c', script, 'bash', ...words], { encoding: 'utf8', cwd: import.meta.dirname });
  return stdout.split('\n').filter((word) => word !== '');
}

describe('completion in bash', () => {
  it('offers the ids of the right kind, but not those of another cluster', () => {
    expect(inBash('logs', 'id-o')).toEqual(['id-of-job']);
    expect(inBash('logs', '--group', 'id-o')).toEqual(['id-of-group']);
    expect(inBash('drain', 'id-o')).toEqual(['id-of-runner']);
    expect(inBash('logs', '--url', 'other', 'id-o')).toEqual([]);
  });

  it.each([
    [[''], ['dev', 'up', 'run', 'cluster', '--url']],
    [['cl'], ['cluster']],
    [
      ['cluster', ''],
      ['status', 'add', 'remove', 'transfer'],
    ],
    [['cluster', 'add', '--t'], ['--token']],
    [
      ['up', '--run'],
      ['--runner-lease', '--runner-lost-after'],
    ],
    [['job', 'list', '--state', 'f'], ['failed']],
    [
      ['top', '--'],
      ['--once', '--interval', '--json'],
    ],
    [
      ['group', 'wait', '--'],
      ['--close', '--quiet'],
    ],
    [
      ['schedule', ''],
      ['create', 'list', 'trigger'],
    ],
    [['completion', 'z'], ['zsh']],
    [['re'], ['recover', 'rejoin', 'restore']],
    [
      ['rejoin', '--'],
      ['--data', '--join'],
    ],
    [
      ['token', 'create', '--u'],
      ['--url', '--uses'],
    ],
  ])('of %j offers %j', (words, offered) => {
    expect(inBash(...words)).toEqual(expect.arrayContaining(offered));
  });

  it('does not mistake the value of a flag for a command', () => {
    expect(inBash('cluster', '--url', 'jobs', 'a')).toEqual(['add']);
  });

  it('offers files where a file is expected, and after --', () => {
    expect(inBash('up', '--config', 'completion.')).toEqual(['completion.test.ts']);
    expect(inBash('run', '--', 'completion.')).toEqual(['completion.test.ts']);
  });
});

describe.each(['bash', 'zsh', 'fish'] as const)('the script for %s', (shell) => {
  it('knows every command and every long option', () => {
    const script = completionScript(shell, program);
    for (const command of listedCommands(program).flatMap((one) => [one, ...listedCommands(one)])) {
      expect(script).toContain(command.name());
      for (const { long } of command.options)
        expect(script).toContain(shell === 'fish' ? `-l ${long?.slice(2)}` : long);
    }
  });
});
