import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { claimPort, freePort } from '../support/free-address.ts';

function claimInAnotherProcess(port: number): string {
  const module = JSON.stringify(new URL('../support/free-address.ts', import.meta.url));
  const script = `import(${module}).then(({ claimPort }) => claimPort(${port})).then(String).then(console.log)`;
  return execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' }).trim();
}

it('gives a port to one test only, also while nothing listens on it', async () => {
  const port = await freePort();
  expect(await claimPort(port)).toBe(false);
  expect(claimInAnotherProcess(port)).toBe('false');
  await using server = createServer();
  await once(server.listen(port, '127.0.0.1'), 'listening');
});

it('gives out no port on which a program listens', async () => {
  await using server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  expect(await claimPort((server.address() as AddressInfo).port)).toBe(false);
});
