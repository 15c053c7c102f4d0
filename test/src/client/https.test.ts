import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { QuorateClient } from '../../../src/client/client.ts';
import type { UnreachableError } from '../../../src/client/http/client-error.ts';
import { answerJson, FakeApi, JOB_ID, jobView } from '../../support/command-line/fake-api.ts';
import { type CertificateOptions, makeCertificate } from '../../support/certificate.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

/** The URL of a server with such a certificate, which is trusted in this test unless it is said otherwise. */
async function secureServer(options: CertificateOptions, authority: 'trusted' | 'unknown' = 'trusted') {
  const folder = await makeTempFolder('client-https');
  const { certificate: cert, key } = makeCertificate(folder.path, options);
  await folder.remove();
  const server = createServer({ cert, key }, (_request, response) => answerJson(response, jobView()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  if (authority === 'trusted') {
    const before = getCACertificates('default');
    setDefaultCACertificates([...before, cert]);
    onTestFinished(() => setDefaultCACertificates(before));
  }
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function failureAt(url: string) {
  const call = new QuorateClient({ urls: [url], unreachableMs: 0 }).jobs.get(JOB_ID);
  const error = await call.then(
    () => null,
    (thrown: unknown) => thrown as UnreachableError,
  );
  return error?.failed[0];
}

it('a client uses a node whose certificate it trusts', async () => {
  const client = new QuorateClient({ urls: [await secureServer({})] });
  expect((await client.jobs.get(JOB_ID)).id).toBe(JOB_ID);
});

it('a client reports what is wrong with a certificate, and what to do', async () => {
  expect(await failureAt(await secureServer({}, 'unknown'))).toMatchObject({
    reason: expect.stringContaining('does not trust') as string,
    next: expect.stringContaining('NODE_EXTRA_CA_CERTS') as string,
  });
  expect(await failureAt(await secureServer({ validity: 'expired' }))).toMatchObject({
    reason: 'its certificate has expired',
    next: expect.stringContaining('renew') as string,
  });
  expect(await failureAt(await secureServer({ hosts: ['node-1.test'] }))).toMatchObject({
    reason: 'its certificate is not valid for this host name',
    next: expect.stringContaining('a name that is in the certificate') as string,
  });
});

it('a client reports that a node does not serve HTTPS', async () => {
  const api = await FakeApi.start((_request, response) => answerJson(response, jobView()));
  onTestFinished(() => api.close());
  expect(await failureAt(api.url.replace('http:', 'https:'))).toMatchObject({
    reason: 'it does not serve HTTPS',
    next: expect.stringContaining('http://') as string,
  });
});
