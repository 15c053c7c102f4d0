import { createServer } from 'node:http';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ForgeClient } from '../../../../layers/gitlab/forges/forge-client.ts';
import { lookAtRef } from '../../../../layers/gitlab/forges/look-at-ref.ts';
import { commitId } from '../../../src/repository-builders.ts';
import { freePort } from '../../../support/free-address.ts';

it('a new branch that only git knows does not count as unprotected, unless it stays unknown', async () => {
  const port = await freePort();
  const server = createServer((_, answer) => answer.writeHead(404).end()).listen(port, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  const forge = new ForgeClient({ forge: 'gitea', url: `http://127.0.0.1:${port}/shop/app` } as never, 'token');
  const ref = 'refs/heads/release/1';
  vi.spyOn(forge, 'listRefs').mockResolvedValue({ commits: new Map([[ref, commitId(1)]]), defaultBranch: null });
  const lookAt = (createdAt: number) =>
    lookAtRef(forge, { settings: {} } as never, { ref, createdAt } as never, new AbortController().signal);
  await expect(lookAt(Date.now())).rejects.toThrow('does not know a new branch yet');
  expect(await lookAt(0)).toMatchObject({ trust: 'unprotected' });
});
