import { Command } from 'commander';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { addCommand } from '../../../../node/cli/flags/add-command.ts';
import {
  type Action,
  defineCommand,
  type OperandsOf,
  type OptionsOf,
  withAction,
} from '../../../../node/cli/flags/define-command.ts';
import { flagGroup } from '../../../../node/cli/flags/define-flags.ts';
import { atLeastOne } from '../../../../node/cli/flags/options.ts';
import { ProgramOutput } from '../../../../node/cli/terminal/program-output.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { PROGRAM } from '../../../../node/program.ts';

const COPY_FILES = defineCommand({
  name: 'copy-files',
  description: 'copy files',
  operands: { '<MODE>': { help: 'mode', choices: ['fast', 'safe'] }, '[TARGET]': 'target', '[FILE...]': 'files' },
  flags: {
    '--dry-run': 'only print the files',
    '--no-cache': 'do not use the cache',
    '-t, --tty': 'allocate a terminal',
    '--no-tty': 'do not allocate a terminal',
    '-o, --output <FILE>': 'log file',
    '--owner <NAME>': { help: 'owner', required: true },
    '--max-files <N>': { help: 'maximum number of files', parse: atLeastOne, default: 100 },
    '--label <K=V>': { help: 'label', repeatable: true },
    ...flagGroup('Filters:', { '--kind <KIND...>': { help: 'kinds of files', choices: ['file', 'link'] } }),
  },
});

const VOLUME = defineCommand({
  name: 'volume',
  description: 'manage volumes',
  subcommands: { show: { description: 'show a volume', operands: { '<NAME>': 'name' }, connectionFlags: false } },
});

type CopyFiles = Action<typeof COPY_FILES>;

async function run(copyFiles: CopyFiles, args: readonly string[]) {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const ignore = () => () => undefined;
  const streams = { stdin: new PassThrough(), stdout: new ProgramOutput(stdout), stderr: new ProgramOutput(stderr) };
  const program = new Command();
  let code: number | null = null;
  addCommand(
    {
      program,
      context: { env: {}, ...streams, onSignal: ignore, onExit: ignore, program: PROGRAM },
      onEnd: (ended) => (code = ended),
    },
    withAction(COPY_FILES, async () => ({ copyFiles })),
  );
  await program.parseAsync(['copy-files', 'fast', '--owner', 'ann', ...args], { from: 'user' });
  return { code, stdout: await text(stdout.end()), stderr: await text(stderr.end()) };
}

describe('the types of a command', () => {
  it('follow from its operands', () => {
    expectTypeOf<OperandsOf<typeof COPY_FILES>>().toEqualTypeOf<{
      readonly mode: 'fast' | 'safe';
      readonly target: string | undefined;
      readonly file: readonly string[];
    }>();
  });

  it('follow from its flags', () => {
    expectTypeOf<Readonly<OptionsOf<typeof COPY_FILES>>>().toEqualTypeOf<{
      readonly dryRun?: true;
      readonly cache?: false;
      readonly tty?: boolean;
      readonly output?: string;
      readonly owner: string;
      readonly maxFiles: number;
      readonly label?: readonly string[];
      readonly kind?: readonly ('file' | 'link')[];
      readonly url?: readonly string[];
      readonly token?: string;
      readonly json?: true;
    }>();
  });

  it('reject an action that misreads its operands or options', () => {
    const accept = (action: CopyFiles) => expectTypeOf(action).toBeFunction();
    accept(async (_context, { mode }, { maxFiles }) => ({ text: mode, exitCode: maxFiles }));
    // @ts-expect-error The option is called maxFiles.
    accept(async (_context, _operands, { maxFile }) => maxFile);
    // @ts-expect-error The option is a number.
    accept(async (_context, _operands, { maxFiles }) => ({ text: maxFiles }));
    // @ts-expect-error The operand is optional.
    accept(async (_context, { target }) => target.length);
  });

  it('reject a module that lacks an action', () => {
    // @ts-expect-error The export must be called copyFiles.
    withAction(COPY_FILES, async () => ({ copy: async () => 0 }));
    // @ts-expect-error The subcommand has no action.
    withAction(VOLUME, async () => ({ volume: {} }));
    expectTypeOf<Parameters<Action<typeof VOLUME>['show']>[1]>().toEqualTypeOf<{ readonly name: string }>();
  });

  it('reject a misspelled declaration', () => {
    // @ts-expect-error The property is called summary.
    defineCommand({ name: 'a', description: 'b', sumary: 'c' });
    // @ts-expect-error The property is called repeatable.
    defineCommand({ name: 'a', description: 'b', flags: { '--c <D>': { help: 'e', repeated: true } } });
    // @ts-expect-error The property is called isDefault.
    defineCommand({ name: 'a', description: 'b', subcommands: { c: { description: 'd', default: true } } });
    expectTypeOf(VOLUME.name).toEqualTypeOf<'volume'>();
  });
});

describe('an action', () => {
  const echo: CopyFiles = async (_context, operands, options) => ({ text: JSON.stringify({ operands, options }) });

  it('receives the defaults, and no other flags that were not given', async () => {
    expect(JSON.parse((await run(echo, [])).stdout)).toEqual({
      operands: { mode: 'fast', file: [] },
      options: { owner: 'ann', maxFiles: 100 },
    });
  });

  it('receives the parsed operands and flags', async () => {
    const args = 'to a b --no-cache -t --max-files 3 --label x=1 --label y=2 --kind file link'.split(' ');
    expect(JSON.parse((await run(echo, args)).stdout)).toEqual({
      operands: { mode: 'fast', target: 'to', file: ['a', 'b'] },
      options: { owner: 'ann', cache: false, tty: true, maxFiles: 3, label: ['x=1', 'y=2'], kind: ['file', 'link'] },
    });
  });

  const copy: CopyFiles = async ({ print }) => {
    await print({ value: { started: true }, text: 'started' });
    return { items: [1, 2], text: () => 'two files', note: 'there are more', exitCode: 5 };
  };

  it('prints its results as text', async () => {
    expect(await run(copy, [])).toEqual({ code: 5, stdout: 'started\ntwo files\n', stderr: 'there are more\n' });
  });

  it('prints its results as JSON', async () => {
    expect(await run(copy, ['--json'])).toEqual({ code: 5, stdout: '{"started":true}\n1\n2\n', stderr: '' });
  });

  it('has its error reported in the requested format', async () => {
    const fail: CopyFiles = () => Promise.reject(new UsageError('no files'));
    expect(await run(fail, [])).toEqual({ code: 2, stdout: '', stderr: 'quorate: no files (usage)\n' });
    expect(JSON.parse((await run(fail, ['--json'])).stderr)).toMatchObject({ detail: 'no files', exitCode: 2 });
  });
});
