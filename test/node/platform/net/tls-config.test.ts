import { writeFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { readTlsFiles } from '../../../../node/platform/net/tls-config.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

it('reads a certificate and a key as Windows saves them', async () => {
  const temp = await makeTempFolder('tls');
  onTestFinished(() => temp.remove());
  const made = makeCertificate(temp.path);
  await writeFile(made.certificateFile, `\uFEFF${made.certificate.replaceAll('\n', '\r\n')}`);
  await writeFile(made.keyFile, `\uFEFF${made.key}`, 'utf16le');
  expect(await readTlsFiles(made)).toMatchObject({ kind: 'usable', tls: { key: made.key } });
  await writeFile(made.keyFile, `Schl\u00fcssel:\n${made.key}`, 'latin1');
  expect((await readTlsFiles(made)).kind).toBe('usable');
  await writeFile(made.keyFile, Buffer.of(0x30, 0x82));
  expect(await readTlsFiles(made)).toMatchObject({
    kind: 'unusable',
    reason: expect.stringContaining('PEM') as string,
  });
});
