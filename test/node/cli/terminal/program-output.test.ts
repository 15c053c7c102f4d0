import { PassThrough, Writable } from 'node:stream';
import { WriteStream } from 'node:tty';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ProgramOutput } from '../../../../node/cli/terminal/program-output.ts';
import { FakeTerminal } from '../../../support/command-line/fake-terminal.ts';

function failing(code: string): Writable {
  return new Writable({ write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })) });
}

describe('an output', () => {
  it('drops further output once it is closed', async () => {
    const output = new ProgramOutput(failing('EPIPE'));
    await output.line('one');
    await output.flush();
    expect(output.closed).toBe(true);
    await output.line('two');
    await output.flush();
  });

  it('throws any other failure, with its name', async () => {
    const output = new ProgramOutput(failing('ENOSPC'), 'standard output');
    await output.line('one').catch(() => undefined);
    await expect(output.flush()).rejects.toMatchObject({ code: 'ENOSPC', path: 'standard output' });
    await expect(output.line('two')).rejects.toMatchObject({ code: 'ENOSPC' });
  });

  it('knows the size of a terminal, and of nothing else', () => {
    const terminal = new ProgramOutput(new FakeTerminal({ columns: 70, rows: 7 }));
    expect(terminal.columns).toBe(70);
    expect(terminal.rows).toBe(7);
    const pipe = new ProgramOutput(Object.assign(new PassThrough(), { columns: 70, rows: 7 }));
    expect(pipe.columns).toBeNull();
    expect(pipe.rows).toBeNull();
  });
});

describe('colour', () => {
  const names = ['NO_COLOR', 'FORCE_COLOR', 'NODE_DISABLE_COLORS', 'TERM', 'CI'] as const;
  const before = names.map((name) => [name, process.env[name]] as const);

  beforeEach(() => {
    for (const name of names) delete process.env[name];
    process.env['TERM'] = 'xterm';
  });

  afterEach(() => {
    for (const [name, value] of before) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  });

  const { getColorDepth } = WriteStream.prototype;
  const terminal = () => Object.assign(new FakeTerminal(), { getColorDepth });

  it('is for terminals', () => {
    expect(new ProgramOutput(terminal()).paint('red', 'x')).toBe('\u001b[31mx\u001b[39m');
    expect(new ProgramOutput(terminal()).paint('plain', 'x')).toBe('x');
    expect(new ProgramOutput(new PassThrough()).paint('red', 'x')).toBe('x');
  });

  it('is left out where NO_COLOR is set', () => {
    process.env['NO_COLOR'] = '1';
    expect(new ProgramOutput(terminal()).paint('red', 'x')).toBe('x');
  });
});
