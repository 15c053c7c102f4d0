import { X509Certificate } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CertificateWatch } from '../../../../node/platform/net/certificate-watch.ts';
import { type CertificateOptions, makeCertificate } from '../../../support/certificate.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

/** The certificates are valid for 30 days from the time at which they are made. */
async function watching(options: CertificateOptions = {}) {
  const temp = await makeTempFolder('certificates');
  onTestFinished(() => temp.remove());
  const first = makeCertificate(temp.path, options);
  const seen = { used: first.certificate, problem: null as string | null, aheadMs: 0 };
  const watch = new CertificateWatch(
    {
      logger: { info: () => undefined },
      now: () => Date.now() + seen.aheadMs,
      onRenewed: ({ certificate }) => (seen.used = certificate),
      reportCertificate: (problem) => (seen.problem = problem),
    },
    first,
  );
  watch.start();
  onTestFinished(() => watch.stop());
  return { watch, seen, first, folder: temp.path };
}

it.each<[CertificateOptions, RegExp]>([
  [{ validity: 'expired' }, /stays in use.* expired at /],
  [{ usage: 'clientAuth' }, /stays in use.* is not for servers/],
])('keeps a valid certificate instead of one with %j, and reports that until it is renewed', async (bad, problem) => {
  const { watch, seen, first, folder } = await watching();
  makeCertificate(folder, bad);
  await watch.review();
  expect(seen).toMatchObject({ used: first.certificate, problem: expect.stringMatching(problem) as string });
  const { certificate } = makeCertificate(folder, { usage: 'serverAuth' });
  await watch.review();
  expect(seen).toMatchObject({ used: certificate, problem: null });
});

it('keeps a valid certificate instead of one with an expired intermediate, but ignores an expired root', async () => {
  const { watch, seen, first, folder } = await watching();
  const issuer = makeCertificate(folder, { validity: 'expired', name: 'root' });
  const root = { ...issuer, certificateFile: join(folder, 'root.pem'), keyFile: join(folder, 'root.key') };
  await writeFile(root.certificateFile, root.certificate);
  await writeFile(root.keyFile, root.key);
  const intermediate = makeCertificate(folder, { validity: 'expired', name: 'intermediate', issuer: root });
  const { certificate, certificateFile } = makeCertificate(folder);
  await writeFile(certificateFile, certificate + intermediate.certificate);
  await watch.review();
  expect(seen.used).toBe(first.certificate);
  expect(seen.problem).toMatch(/stays in use.* has an intermediate certificate that expired at /);
  await writeFile(certificateFile, certificate + root.certificate);
  await watch.review();
  expect(seen).toMatchObject({ used: certificate + root.certificate, problem: null });
});

it('takes a certificate that is not valid yet only once it is', async () => {
  const { watch, seen, first, folder } = await watching();
  const next = makeCertificate(folder, { startsInDays: 2 });
  await watch.review();
  expect(seen).toMatchObject({ used: first.certificate, problem: expect.stringMatching(/not valid before/) as string });
  seen.aheadMs = 3 * DAY_MS;
  await watch.review();
  expect(seen).toMatchObject({ used: next.certificate, problem: null });
});

it('reports the certificate in use before and after it expires', async () => {
  const { watch, seen, first } = await watching();
  const end = new X509Certificate(first.certificate).validToDate.toISOString();
  const problems = [];
  for (const days of [23, 25, 31]) {
    seen.aheadMs = days * DAY_MS;
    await watch.review();
    problems.push(seen.problem?.split(';')[0]);
  }
  expect(problems).toEqual([
    undefined,
    `the certificate in use expires at ${end}`,
    `the certificate in use expired at ${end}`,
  ]);
});

it('reports an expired certificate at the start, also while its files are broken', async () => {
  const { watch, seen, first } = await watching({ validity: 'expired' });
  expect(seen.problem).toContain('in use expired');
  await writeFile(first.certificateFile, '');
  await watch.review();
  await watch.review();
  expect(seen.problem).toMatch(/in use expired.*not a certificate and its key/);
});
