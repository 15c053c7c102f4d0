import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freeAddress } from '../support/free-address.ts';
import { needs } from '../support/needs/needs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const DOCKERFILE = readFileSync(join(import.meta.dirname, '../../Dockerfile'), 'utf8').replaceAll('\\\n', '');

it('the image has the programs that the guides use in jobs', () => {
  const packages = /apt-get install ([^&]*)/.exec(DOCKERFILE)?.[1]?.split(' ');
  expect(packages).toEqual(expect.arrayContaining(['ca-certificates', 'curl', 'git', 'openssh-client']));
});

describe('the health check of the image', needs('curl'), () => {
  it.each([
    ['up', 200, 0],
    ['up', 503, 1],
    ['worker', 503, 0],
  ])(
    'for quorate %s and the status %i at QUORATE_HTTP exits with %i, despite a proxy',
    async (command, status, code) => {
      const temp = await makeTempFolder('health');
      onTestFinished(() => temp.remove());
      writeFileSync(join(temp.path, 'cmdline'), `tini\0--\0quorate\0${command}\0`);
      await using server = createServer((_request, response) => response.writeHead(status).end());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const env = {
        PATH: process.env['PATH'],
        QUORATE_HTTP: `[::]:${(server.address() as AddressInfo).port}`,
        http_proxy: `http://${await freeAddress()}`,
      };
      const script = /^HEALTHCHECK .* CMD (.*)/m.exec(DOCKERFILE)![1]!.replace('/proc/1/', '');
      const check = spawn('sh', ['-c', script], { cwd: temp.path, env, stdio: 'ignore' });
      expect(await once(check, 'exit')).toEqual([code, null]);
    },
  );
});
