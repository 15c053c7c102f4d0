import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import type { RECOVER } from '../../../../../node/cli/commands/node/node-commands.ts';
import { recover } from '../../../../../node/cli/commands/node/recover.ts';
import type { OptionsOf } from '../../../../../node/cli/flags/define-command.ts';
import { processContext } from '../../../../../node/cli/terminal/command-context.ts';
import { ProgramOutput } from '../../../../../node/cli/terminal/program-output.ts';
import { actionContext, type Result } from '../../../../../node/cli/terminal/result.ts';
import { PROGRAM } from '../../../../../node/program.ts';
import { survivorFolder } from '../../../server/recovery/survivor-folder.ts';

test('recover refuses a state that differs from that of the majority, unless it is accepted', async () => {
  const { path: data } = await survivorFolder('{"index":11,"tables":["job"]}');
  const run = async (options: OptionsOf<typeof RECOVER>) => {
    const stream = new PassThrough();
    const context = actionContext({ ...processContext(PROGRAM), stdout: new ProgramOutput(stream) }, 'text');
    const error: unknown = await recover(context, {}, { data, ...options }, new Command()).then(
      (result) => context.print(result as Result).then(() => null),
      (thrown: unknown) => thrown,
    );
    stream.end();
    return { error, printed: await text(stream) };
  };
  const where = 'differs from that of the majority of the members in the table job at log index 11';
  expect((await run({})).printed).toContain(`WRONG: it ${where}`);
  expect((await run({ yes: true })).error).toMatchObject({
    message: `nothing was changed: the state in ${data} ${where}`,
    next: expect.stringContaining('--accept-wrong-state'),
    code: 'stateDiffers',
  });
  const accepted = await run({ yes: true, acceptWrongState: true });
  expect(accepted).toEqual({ error: null, printed: expect.stringContaining('Recovered as cluster') });
});
