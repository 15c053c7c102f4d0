import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { Backup } from '../../../../../node/backups/format/manifest.ts';
import { sealKeys } from '../../../../../node/backups/format/sealed-keys.ts';
import {
  openBackupKeys,
  readNewPassphrase,
  readPassphrase,
} from '../../../../../node/cli/commands/backups/backup-input.ts';
import type { CommandContext } from '../../../../../node/cli/terminal/command-context.ts';

const FILE = { passphraseFile: '-' };
const typed = (text: string) => ({ env: {}, stdin: Readable.from([Buffer.from(text)]) }) as CommandContext;

it.each(['', '\n', '\r', '\n\n', '\r\n \r\n\r\n'])('leaves the ending %j out of a new passphrase', async (ending) => {
  expect(await readNewPassphrase(typed(` open\nsesame ${ending}`), FILE)).toBe(' open\nsesame ');
});

it.each([
  ['open sesame', 'open sesame\n\n'],
  ['open sesame\r\n', 'open sesame\r\n\r\n'],
  ['open sesame\n', 'open sesame\n'],
])('opens a backup that was made with %j with the file %j', async (used, file) => {
  const backup = { keys: await sealKeys(['key'], used) } as Backup;
  expect(await openBackupKeys(backup, (await readPassphrase(typed(file), FILE))!)).toEqual(['key']);
});
