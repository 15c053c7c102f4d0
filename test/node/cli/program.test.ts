import type { Command } from 'commander';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { buildProgram } from '../../../node/cli/run-program.ts';
import { PROGRAM } from '../../../node/program.ts';
import { listedCommands } from '../../support/command-line/listed-commands.ts';
import { FLAG_OF } from '../../../node/server/config/settings.ts';

const program = buildProgram(
  {
    env: {},
    stdin: new PassThrough(),
    stdout: new ProgramOutput(new PassThrough()),
    stderr: new ProgramOutput(new PassThrough()),
    onSignal: () => () => undefined,
    onExit: () => () => undefined,
    program: PROGRAM,
  },
  () => undefined,
);

function pathsOf(command: Command, path: readonly string[] = []): readonly (readonly [string, Command])[] {
  return listedCommands(command).flatMap((child) => {
    const own = [...path, child.name()];
    return [[own.join(' '), child] as const, ...pathsOf(child, own)];
  });
}

const all = pathsOf(program);
const leaves = all.filter(([, command]) => command.commands.length === 0);

describe('the commands', () => {
  it('are those of the contract', () => {
    expect(leaves.map(([path]) => path).sort()).toEqual(
      [
        ['run', 'check', 'play', 'retry', 'resume', 'list', 'show', 'cancel', 'settings'].map(
          (name) => `pipeline ${name}`,
        ),
        [
          'test',
          'tests list',
          'tests show',
          'tests cancel',
          'tests flaky',
          'tests slowest',
          'tests history',
          'tests import',
        ],
        [
          'dev',
          'up',
          'worker',
          'doctor up',
          'doctor worker',
          'doctor cluster',
          'run',
          'submit',
          'batch',
          'job list',
          'build list',
          'build show',
          'status',
          'wait',
          'logs',
          'events',
          'debug',
          'job debug',
          'get',
          'job cancel',
          'job retry',
          'job delete',
          'exec',
          'shell',
          'port-forward',
          'hold',
        ],
        ['show', 'run', 'submit', 'batch', 'logs', 'explain', 'wait', 'get', 'exec', 'shell', 'port-forward'].map(
          (name) => `job ${name}`,
        ),
        ['explain', 'group create', 'group list', 'group show', 'group close', 'group cancel', 'group wait'],
        ['list', 'show', 'set', 'pause', 'resume', 'delete'].map((name) => `queue ${name}`),
        ['list', 'show', 'set', 'delete', 'discard-build-cache'].map((name) => `project ${name}`),
        ['set', 'list', 'show', 'pause', 'resume', 'delete'].map((name) => `pool ${name}`),
        ['create', 'list', 'show', 'set', 'pause', 'resume', 'trigger', 'delete'].map((name) => `schedule ${name}`),
        [
          'top',
          'runner list',
          'runner drain',
          'runner undrain',
          'cluster status',
          'cluster add',
          'cluster demote',
          'cluster release',
          'cluster remove',
          'cluster rotate-key',
          'cluster set',
          'cluster transfer',
          'cluster upgrade',
        ],
        [
          'token create',
          'token list',
          'token revoke',
          'token rotate',
          'token recover',
          'auth can-i',
          'identity-token',
          'login',
          'logout',
          'audit list',
          'audit verify',
          'blob put',
          'blob get',
          'blob show',
          'storage show',
          'storage set',
          'storage verify',
          'completion',
          'version',
        ],
        ['get', 'list', 'put', 'delete'].map((name) => `cache ${name}`),
        ['connect', 'disconnect', 'list'].map((name) => `gitlab ${name}`),
        ['approve', 'connect', 'disconnect', 'list', 'prepare', 'retry', 'run', 'show'].map((name) => `repo ${name}`),
        ['list', 'delete', 'set'].map((name) => `identity-provider ${name}`),
        [
          'secret list',
          'secret delete',
          'secret set',
          'backup create',
          'backup list',
          'backup prune',
          'backup verify',
          'backup schedule',
          'restore',
          'recover',
          'rejoin',
        ],
      ]
        .flat()
        .sort(),
    );
  });

  it.each(all)('%s describes itself and each option', (_path, command) => {
    expect(command.description()).not.toBe('');
    for (const option of command.options) expect(option.description, option.flags).not.toBe('');
    expect(command.helpInformation()).toContain('Usage: quorate');
  });

  const local = ['dev', 'up', 'completion', 'version', 'recover', 'restore', 'token recover'];
  it.each(leaves.filter(([path]) => !local.includes(path)))(
    '%s accepts --url, --token and --json',
    (_path, command) => {
      expect(command.options.map((option) => option.long)).toEqual(
        expect.arrayContaining(['--url', '--token', '--json']),
      );
    },
  );

  it.each(['dev', 'up'])('%s accepts every setting of a node as a flag', (name) => {
    const command = all.find(([path]) => path === name)?.[1];
    const flags = command?.options.map((option) => option.long);
    expect(flags).toEqual(expect.arrayContaining(Object.values(FLAG_OF)));
    expect(flags).toContain('--config');
  });

  it('list their environment variables and exit codes in the help', () => {
    let help = '';
    program.configureOutput({ writeOut: (text) => (help += text) });
    program.outputHelp();
    for (const word of ['QUORATE_URL', 'QUORATE_TOKEN', '3 no node reachable', 'quorate dev'])
      expect(help).toContain(word);
  });
});
