import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { listSections } from '../../../node/cli/command-list.ts';
import { defineCommand, withAction } from '../../../node/cli/flags/define-command.ts';
import { runCommand } from '../../../node/cli/run-program.ts';
import { processContext } from '../../../node/cli/terminal/command-context.ts';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import type { Layer } from '../../../node/layer.ts';
import { PROGRAM } from '../../../node/program.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';

const NOTE = defineCommand({
  name: 'note',
  description: 'keep notes',
  subcommands: { list: { description: 'list notes' }, show: { description: 'show a note' } },
});
const NOT_FOUND = { type: 'about:blank', title: 'Not Found', status: 404, code: 'notFound', detail: 'no note' };
const actions = {
  list: () => Promise.resolve({ text: 'no notes' }),
  show: () => Promise.reject(new ApiError(NOT_FOUND, '')),
};
const command = withAction(NOTE, async () => ({ note: actions }), { notFound: 'list them: quorate note list' });
const NOTES: Layer = { commands: [{ section: 'Data', command }], aliases: { notes: 'note list' } };

async function quorate(layers: readonly Layer[], line: string): Promise<string> {
  const stream = new PassThrough();
  const output = new ProgramOutput(stream);
  await runCommand({ ...processContext({ ...PROGRAM, layers }), stdout: output, stderr: output }, line.split(' '));
  return await text(stream.end());
}

describe("a layer's command", () => {
  it('is named at the end of its section of the help', async () => {
    expect(await quorate([NOTES], '--help')).toMatch(/^ {2}Data: .*, storage, note$/m);
  });

  it('can precede another command of its section', () => {
    const { more } = listSections([{ commands: [{ section: 'Other', before: 'version', command }] }]);
    expect(more['Other']?.map(({ declaration }) => declaration.name)).toEqual(['completion', 'note', 'version']);
  });

  it('runs although the help omits it', async () => {
    const layers = [{ commands: [{ section: null, command }] }];
    expect(await quorate(layers, '--help')).not.toContain('note');
    expect(await quorate(layers, 'note list')).toBe('no notes\n');
  });

  it('runs under its alias', async () => {
    expect(await quorate([NOTES], 'notes')).toBe('no notes\n');
  });

  it('gives its own advice after an error', async () => {
    expect(await quorate([NOTES], 'note show')).toContain('next: list them: quorate note list\n');
  });
});
