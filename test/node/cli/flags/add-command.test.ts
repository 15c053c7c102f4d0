import { describe, expect, it } from 'vitest';
import { useCommandLine } from '../use-command-line.ts';

const cli = useCommandLine();

describe('quorate test', () => {
  /** The action fails on this folder before it runs anything. */
  const quorateTest = (words: string) => cli.quorate(['test', '--local', '-C', '/nonexistent', ...words.split(' ')]);

  it.each(['flaky --help', 'history login --help --json', 'pytest -h'])('shows its help for %s', async (words) => {
    expect(await quorateTest(words)).toEqual({
      code: 0,
      stdout: expect.stringContaining('Usage: quorate test'),
      stderr: '',
    });
  });

  it.each([
    '-- pytest --help',
    'npm test -- --help',
    'pg_prove -h localhost',
    '--filter --help pytest',
    '--list ls {test} --help',
  ])('begins a run for %s', async (words) => {
    expect(await quorateTest(words)).toMatchObject({ stdout: '', stderr: expect.stringContaining('/nonexistent') });
  });
});
