import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const EXPORTED_PARSER =
  /^export (?:(?:async )?function\*? (?=(?:parse|decode)[A-Z])|const (?=\w+ = (?:new MemberProtocol|\w+Codec)\())(\w+)/gm;

/** Parsers that no test names, with the parser that they are tested as a part of, or the library that does their work. */
const TESTED_OTHERWISE: Readonly<Record<string, string>> = {
  decodeContent: 'decodeRecord',
  decodeFolderOrEmpty: 'decodeDirectory',
  decodeLogFrames: 'decodeLogPieces',
  decodeVersioned: 'SHORT.decode',
  parseCount: 'LCOV',
  parseMarathonfile: 'readMarathonfile',
  parseEnvFlags: 'indexOf',
  parseVariables: 'indexOf',
  parseApiTarget: 'URL',
  parseProviderError: 'zod',
  decodeBase64: 'atob',
  decodeChanges: 'msgpackr, after a hash has matched',
  decodeRow: 'msgpackr, after a checksum has matched',
  decodeNodeKey: '@libp2p/crypto',
  parseMessage: '@bufbuild/protobuf',
  parseObject: 'JSON.parse',
  parseRunnerOptions: 'JSON.parse',
};

function contentsOf(pattern: string): string {
  const files = globSync(pattern, { cwd: ROOT, exclude: ['**/coverage.test.ts'] });
  return files.map((file) => readFileSync(join(ROOT, file), 'utf8')).join('\n');
}

test('every exported function that parses or decodes has a property test in this folder', () => {
  const parsers = new Set(
    contentsOf('{raft,src,node,layers}/**/*.ts')
      .matchAll(EXPORTED_PARSER)
      .map(([, name]) => name!),
  );
  const tested = new Set(contentsOf('test/parsers/*.test.ts').match(/\w+/g));
  expect([...parsers.difference(tested)].toSorted()).toEqual(Object.keys(TESTED_OTHERWISE).toSorted());
});
