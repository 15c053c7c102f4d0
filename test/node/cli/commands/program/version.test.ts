import { describe, expect, it } from 'vitest';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();

describe('quorate --version', () => {
  it.each([[[]], [['--json']]])('prints the same as quorate version %j', async (flags) => {
    const expected = await cli.quorate(['version', ...flags]);
    expect(expected.stdout).toContain('0.');
    expect(await cli.quorate(['--version', ...flags])).toEqual(expected);
  });
});
