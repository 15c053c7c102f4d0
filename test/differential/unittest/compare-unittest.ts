import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { compareWithFramework, type PlantedSuite } from '../compare-with-framework.ts';

const UNITTEST_WORDS: Record<string, string> = { ok: 'passed', skipped: 'skipped', expected: 'skipped' };

export function compareUnittest(
  title: string,
  suite: Pick<PlantedSuite, 'files' | 'ends'>,
  words = ['unittest', 'discover'],
): void {
  const planted: PlantedSuite = {
    ...suite,
    command: [PYTHON, '-m', ...words],
    flags: ['--retries', '0'],
    reference: {
      args: [words[0] === 'django' ? '-v2' : '-v'],
      read: (_, output) =>
        Array.from(
          output.matchAll(/(test\w+) \(\S+\) \.\.\. (ok|skipped|expected)?/g),
          ([, name, word = '']) => `${name} ${UNITTEST_WORDS[word] ?? 'failed'}`,
        ),
    },
  };
  const need = words[0] === 'django' ? 'django' : 'python';
  describe(words.join(' '), needs(need), () => compareWithFramework(title, planted));
}
