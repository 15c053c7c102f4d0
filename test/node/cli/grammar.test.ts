import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { listCommands } from '../../../node/cli/command-list.ts';
import { selectCommand } from '../../../node/cli/flags/select-command.ts';
import { runCommand } from '../../../node/cli/run-program.ts';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { PROGRAM } from '../../../node/program.ts';
import { LIMIT_GUIDE } from '../../../src/base/limit-guide.ts';
import { answerProblem } from '../../support/command-line/fake-api.ts';
import { useCommandLine } from './use-command-line.ts';

const cli = useCommandLine();
const quorate = (line: string) => cli.quorate(line.split(' '));
const COMMANDS = listCommands(PROGRAM.layers);
const declarations = COMMANDS.map(({ declaration }) => declaration);

async function actionOf(path: string): Promise<unknown> {
  const [name, verb] = path.split(' ');
  return (await COMMANDS.find(({ declaration }) => declaration.name === name)?.load(verb))?.action;
}

describe('an alias', () => {
  it.each([
    ['jobs', 'job list'],
    ['cancel', 'job cancel'],
    ['retry', 'job retry'],
    ['delete', 'job delete'],
    ['builds', 'build show'],
    ['runners', 'runner list'],
    ['drain', 'runner drain'],
    ['undrain', 'runner undrain'],
    ['queues set', 'queue set'],
    ['queues reset', 'queue delete'],
    ['group status', 'group show'],
    ['pipeline status', 'pipeline show'],
    ['blob stat', 'blob show'],
    ['tests runs', 'tests list'],
    ['secret remove', 'secret delete'],
    ['cache remove', 'cache delete'],
    ['identity-provider remove', 'identity-provider delete'],
    ['cluster show', 'cluster status'],
    ['token delete', 'token revoke'],
    ['gitlab set', 'gitlab connect'],
    ['gitlab delete', 'gitlab disconnect'],
  ])('%s has the action of %s, and its own help', async (alias, path) => {
    expect(await actionOf(alias)).toBeTypeOf('function');
    expect(await actionOf(alias)).toBe(await actionOf(path));
    expect((await quorate(`${alias} --help`)).stdout).toContain(`Usage: quorate ${alias} `);
  });

  it('is not listed', async () => {
    expect((await quorate('secret --help')).stdout).not.toContain('remove');
  });
});

it.each(['', ' --json'])('does not print an argument that is one too many, which may be a secret%s', async (flag) => {
  const { stdout, stderr } = await quorate(`secret set NAME hunter2${flag}`);
  expect(stdout + stderr).toContain('too many arguments');
  expect(stdout + stderr).not.toContain('hunter2');
});

describe('an unknown command', () => {
  it.each([
    ['pool remove small', "'pool remove'; did you mean pool delete?"],
    ['--token t pool --token=t lst', "'pool lst'; did you mean pool list?"],
    ['pool constructor', "'pool constructor'; use one of: set, list, show, pause, resume, delete"],
    ['cluster stauts --help', "'cluster stauts'; did you mean cluster status?"],
    ['job view x', "'job view'; did you mean job show?"],
    ['backup verfy file', "'backup verfy'; did you mean backup verify?"],
    ['pools', "'pools'; did you mean pool?"],
    ['list pools', "'list'; did you mean pool list?"],
    ['kill x', "'kill'; did you mean job cancel?"],
    ['help rnu', "'rnu'; did you mean run?"],
    ['frob', "'frob'"],
  ])('%s is named, and nothing is sent', async (line, message) => {
    const { code, stderr } = await quorate(line);
    expect(code).toBe(2);
    expect(stderr.split('\n')[0]).toBe(`quorate: unknown command ${message} (usage)`);
    expect(cli.api.requests).toEqual([]);
  });

  it('is not taken for the file of a backup at a terminal', async () => {
    cli.api.handler = (_request, response) => answerProblem(response, 403, 'forbidden');
    const screen = Object.assign(new PassThrough(), { isTTY: true });
    const streams = { stdin: new PassThrough(), stdout: new ProgramOutput(screen), stderr: new ProgramOutput(screen) };
    const hooks = { onSignal: () => () => undefined, onExit: () => () => undefined, program: PROGRAM };
    expect(await runCommand({ env: { QUORATE_URL: cli.api.url }, ...streams, ...hooks }, ['backup', 'ls'])).toBe(2);
    expect(String(screen.read())).toContain('did you mean backup list?');
  });
});

it.each([
  ['pool --url list show x', 'pool show --url list x'],
  ['backup --json list', 'backup list --json'],
  ['job run echo --json list', 'job run echo --json list'],
  ['help pool set', 'pool set --help'],
  ['help run reboot', 'run --help'],
  ['help job run reboot', 'job run --help'],
])('%s is parsed as %s', (typed, parsed) => {
  expect(selectCommand(declarations, typed.split(' '))).toMatchObject({ args: parsed.split(' ') });
});

const remedies = new Set(Object.values(LIMIT_GUIDE).flatMap((guide) => guide.remedies.map(({ command }) => command)));

const ownRemedies = [...remedies].filter((command) => !command.startsWith('skopeo '));

it.each(ownRemedies)('the remedy %s names a command and flags that exist', async (command) => {
  const [path = ''] = /(?<=quorate )[a-z][a-z-]*( [a-z]+)?/.exec(command) ?? [];
  const { stdout } = await quorate(`${path} --help`);
  expect(stdout).toContain(`Usage: quorate ${path} `);
  for (const flag of command.match(/(?<= )--[a-z-]+/g) ?? []) expect(stdout).toContain(`${flag} `);
});

it('the help names every command within 40 lines of 80 columns', async () => {
  const { stdout } = await quorate('--help');
  for (const { name, aliasOf } of declarations) {
    expect(
      new RegExp(`(^  |: +|, )${name}(  |,|$)`, 'm').test(stdout.replaceAll(/(?<=^  [a-z]+  ).*/gm, '')),
      name,
    ).toBe(aliasOf === undefined);
  }
  expect(stdout.split('\n').length).toBeLessThanOrEqual(40);
  expect(stdout).not.toMatch(/.{81}/);
});
