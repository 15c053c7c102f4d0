import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { LIBRARY, manifest } from './crates.ts';

function read(_folder: string, output: string): readonly string[] {
  const failed = new Set(Array.from(output.matchAll(/^---- (.+) stdout ----$/gm), ([, name]) => name));
  const cases = output.matchAll(/^test (.+?)(?: - should panic)? \.\.\. (ignored)?/gm);
  return [
    ...Array.from(cases, ([, name, off]) => `${name} ${off ? 'skipped' : failed.has(name) ? 'failed' : 'passed'}`),
    ...(output.includes('--test own`') ? ['one tests/own.rs failed'] : []),
  ];
}

describe('with Cargo', needs('cargo'), () => {
  compareWithFramework('cargo test in a workspace with planted failures', {
    files: {
      'Cargo.toml': '[workspace]\nmembers = ["one"]\nresolver = "2"\n',
      '.cargo/config.toml': `[env]\nCONFIGURED = "it's"\n`,
      'one/Cargo.toml': `${manifest('one')}[[test]]\nname = "own"\nharness = false\n`,
      'one/src/lib.rs': LIBRARY,
      'one/tests/own.rs': 'fn main() { std::process::exit(3) }',
    },
    command: ['cargo', 'test', '--workspace', '--no-fail-fast', '--', '--skip', 'excluded', '--test-threads=1'],
    flags: ['--retries', '1'],
    reference: { read },
    ends: 'failed',
  });
});
