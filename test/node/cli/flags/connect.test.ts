import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { connect } from '../../../../node/cli/flags/connect.ts';
import type { ConnectionFlagValues } from '../../../../node/cli/flags/options.ts';
import { ProgramOutput } from '../../../../node/cli/terminal/program-output.ts';
import { PROGRAM } from '../../../../node/program.ts';

/** What is written to standard error before anything is sent. */
async function errorsOf(options: ConnectionFlagValues): Promise<string> {
  const stderr = new PassThrough();
  const context = {
    env: { QUORATE_TOKEN: 'qt_test' },
    stdin: Readable.from([]),
    stdout: new ProgramOutput(new PassThrough()),
    stderr: new ProgramOutput(stderr),
    onSignal: () => () => undefined,
    onExit: () => () => undefined,
    program: PROGRAM,
  };
  connect(context, options);
  await context.stderr.flush();
  stderr.end();
  return await text(stderr);
}

it('a token that would cross a network unencrypted causes a warning', async () => {
  const url = ['http://10.0.0.1:8750'];
  expect(await errorsOf({ url })).toMatch(/^quorate: warning: .*http:\/\/10\.0\.0\.1:8750 unencrypted.*https:.*\n$/);
  expect(await errorsOf({ url: ['https://10.0.0.1:8750'] })).toBe('');
});

it('with --json standard error is left to errors', async () => {
  expect(await errorsOf({ url: ['http://10.0.0.1:8750'], json: true })).toBe('');
});
