import { afterAll, expect, it } from 'vitest';
import type { ClusterView } from '../../../src/api/views/views.ts';
import { makeCertificate } from '../../support/certificate.ts';
import { type CommandResult, runQuorate } from '../../support/command-line/command-line.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const folder = await makeTempFolder('https');
const { certificateFile, keyFile } = makeCertificate(folder.path);
afterAll(() => folder.remove());

const cluster = useCluster({ size: 1, flags: ['--http-tls-cert', certificateFile, '--http-tls-key', keyFile] });

async function quorate(args: readonly string[], trusted?: string): Promise<CommandResult> {
  const { http } = await cluster().node(0).requireFile();
  const trust = trusted === undefined ? {} : { NODE_EXTRA_CA_CERTS: trusted };
  const env = { QUORATE_URL: `https://${http}`, QUORATE_TOKEN: await cluster().adminToken(), ...trust };
  return runQuorate(args, { env });
}

it('the command line uses a node whose certificate it trusts, and explains how to trust another one', async () => {
  expect(await quorate(['run', '--', 'echo', 'hi'], certificateFile)).toMatchObject({ code: 0, stdout: 'hi\n' });
  const refused = await quorate(['jobs']);
  expect(refused.code).toBe(3);
  expect(refused.stderr).toMatch(/does not trust[^]*next: .*NODE_EXTRA_CA_CERTS/);
});

it('a job reaches its node without trusting the certificate', async () => {
  const program = `
    const headers = { authorization: 'Bearer ' + process.env.QUORATE_TOKEN };
    const answer = await fetch(process.env.QUORATE_URL + '/v1/jobs/' + process.env.QUORATE_JOB_ID, { headers });
    console.log(answer.status);`;
  const command = [process.execPath, '--input-type=module', '--eval', program];
  expect(await quorate(['run', '--', ...command], certificateFile)).toMatchObject({ code: 0, stdout: '200\n' });
});

it('the cluster shows the URL with HTTPS', async () => {
  const { http } = await cluster().node(0).requireFile();
  const { stdout } = await quorate(['cluster', 'status', '--json'], certificateFile);
  expect((JSON.parse(stdout) as ClusterView).members.map((member) => member.http)).toEqual([`https://${http}`]);
});

it('a renewed certificate is used without a restart', async () => {
  makeCertificate(folder.path);
  await waitUntil('the renewed certificate to be used', async () => {
    return (await quorate(['jobs'], certificateFile)).code === 0 ? true : null;
  });
});

it('a start without the certificate says so in the status', async () => {
  const node = cluster().node(0);
  await node.stop();
  await node.start('up', ['--no-runner']);
  const { nodeWarnings } = await node.api.cluster();
  expect(nodeWarnings).toMatchObject([
    { code: 'protectionDropped', detail: expect.stringContaining('--http-tls-cert') as string },
  ]);
});
