import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { TestCluster } from '../support/nodes/cluster.ts';
import { cleanEnvironment } from '../support/nodes/node-process.ts';
import { QUORATE } from '../support/nodes/program.ts';

/** Runs the unit tests of this project with `quorate test` on three nodes: without a history, and then with one. */

/** Some tests need a short path that other users can enter. */
const ARGUMENTS = ['test', '--env', 'TMPDIR=/tmp', '--', 'npm', 'test'];

const cluster = await TestCluster.start({ size: 3, flags: ['--cpu', '1'] });
try {
  const { http } = await cluster.node(0).requireFile();
  const env = cleanEnvironment({ QUORATE_URL: http, QUORATE_TOKEN: await cluster.adminToken() });
  for (let round = 1; round <= 2; round += 1) {
    const [code] = await once(spawn(QUORATE, ARGUMENTS, { env, stdio: 'inherit' }), 'exit');
    if (code !== 0) process.exitCode = 1;
  }
} finally {
  await cluster.close();
}
