import { expect, test } from 'vitest';
import { storageError, withStorageErrors } from '../../../../node/platform/fs/storage-error.ts';
import { fromPlain, toPlain } from '../../../../node/platform/threads/plain-error.ts';

function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: it failed`), { code });
}

test.each([
  ['ENOSPC', 'diskFull'],
  ['EDQUOT', 'diskFull'],
  ['EROFS', 'diskFailed'],
  ['EIO', 'diskFailed'],
  ['EMFILE', 'diskFailed'],
])('%s is blamed on the machine, also in another thread', async (code, expected) => {
  const cause = new Error('writing failed', { cause: systemError(code) });
  const fault = await withStorageErrors('writing', () => Promise.reject(cause)).catch((error: unknown) => error);
  expect(fromPlain(toPlain(fault))).toMatchObject({ code: expected, causedBy: 'machine' });
});

test('texts of LevelDB are blamed on the machine too', () => {
  const causes = ['No space left on device', 'Read-only file system', 'Input/output error', 'Invalid argument'];
  const blamed = causes.map((text) => storageError(new Error(`IO error: /data/5.log: ${text}`), 'writing'));
  expect(blamed).toMatchObject([...Array.from({ length: 3 }, () => ({ causedBy: 'machine' })), { causedBy: null }]);
});

test('errors that a file of a job causes are not blamed on the machine', async () => {
  const error = systemError('EACCES');
  await expect(withStorageErrors('reading', () => Promise.reject(error))).rejects.toBe(error);
  expect(storageError(error, 'reading')).toMatchObject({ code: 'diskFailed', causedBy: null });
});
