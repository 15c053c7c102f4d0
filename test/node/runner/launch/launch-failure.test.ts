import { expect, test } from 'vitest';
import { launchFailed } from '../../../../node/runner/launch/launch-failure.ts';

test('only a lack of resources of the machine, and not a fault of the program, is blamed on the machine', () => {
  const blamed = (code: string) => launchFailed(code, 'x').causedBy;
  expect(['EAGAIN', 'ENOMEM', 'EMFILE', 'ENOSPC'].map(blamed)).toEqual(Array.from({ length: 4 }, () => 'machine'));
  expect(['ENOENT', 'EACCES', 'EINVAL'].map(blamed)).toEqual([undefined, undefined, undefined]);
});
