import { expect, test } from 'vitest';
import { sortNextestFlags } from '../../../../../node/test-runs/frameworks/rust/nextest-flags.ts';

test('assigns each flag and its value to a step', () => {
  expect(sortNextestFlags('-p a --release name -j 4 -Pci --retries=2 -E all() -- --skip x'.split(' '))).toEqual({
    build: ['-p', 'a', '--release'],
    filter: ['name', '-E', 'all()', '--', '--skip', 'x'],
    run: ['--retries=2'],
    config: ['-Pci'],
    replaced: ['-j', '4'],
  });
  expect(() => sortNextestFlags(['--archive-file=a'])).toThrow('--archive-file cannot be split');
});
