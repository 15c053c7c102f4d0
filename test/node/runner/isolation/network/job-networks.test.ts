import { execFile } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { chooseLauncher } from '../../../../../node/runner/launch/choose-launcher.ts';
import { readContainerFailure } from '../../../../../node/runner/isolation/container/container.ts';
import { JobNetworks } from '../../../../../node/runner/isolation/network/job-networks.ts';
import { chooseMakeInputPipe, chooseMakePipe } from '../../../../../node/runner/system/make-pipe.ts';
import { createMakeMemoryFile } from '../../../../../node/runner/system/memory-file.ts';
import { tempFolder } from '../../../server/storage/temp-folder.ts';
import { pidIn, runs, silent, until } from '../../support.ts';
import { createInNetworkOf } from '../../../../../node/runner/isolation/network/enter-network.ts';

/** @param filesMax how many pipes and files in memory can be made; `script`: the program that stands for pasta */
async function setUp(filesMax: number, script = 'exec cat') {
  const launcher = await chooseLauncher({ logger: silent }, { prefer: 'posixSpawn' });
  onTestFinished(() => launcher.close());
  const pasta = join(await tempFolder(), 'pasta');
  // As the real one, it ends with its input.
  writeFileSync(pasta, `#!/bin/sh\n${script}\n`, { mode: 0o700 });
  let made = 0;
  const limited =
    <Text, Made>(make: (text: Text) => Made) =>
    (text: Text) => {
      made += 1;
      if (made > filesMax) throw new Error('too many open files');
      return make(text);
    };
  const networks = new JobNetworks(
    {
      logger: silent,
      launcher,
      makePipe: limited(await chooseMakePipe()),
      makeInputPipe: limited(await chooseMakeInputPipe()),
      makeMemoryFile: limited(await createMakeMemoryFile()),
      openApiPort: () => Promise.reject(new Error('no port is free')),
      inNetworkOf: null,
      listenInside: () => Promise.reject(new Error('no port is free')),
      guardLoopback: null,
    },
    { pasta, forwarder: 'pasta', isRoot: true, within: [] },
  );
  const descriptors = () => readdirSync('/proc/self/fd').length;
  const before = descriptors();
  return { networks, areClosed: () => until(() => descriptors() <= before) };
}

test.each([0, 1, 2, 3])('a network for which only %i files can be opened leaves nothing open', async (filesMax) => {
  const { networks, areClosed } = await setUp(filesMax);
  expect(() => networks.take({ reach: 'none', api: null })).toThrow('too many open files');
  await areClosed();
});

test('a network without a port for the job API leaves nothing open', async () => {
  const { networks, areClosed } = await setUp(Infinity);
  const network = networks.take({ reach: 'none', api: 'http://api.invalid:80' });
  network.opened();
  await areClosed();
});

test('a network that cannot be created is blamed on the machine, unless the container of the job has started', async () => {
  const folder = await tempFolder();
  const script = `while [ -d ${folder} ] && [ ! -e ${folder}/fail ]; do sleep 0.01; done; echo no tun device >&2; exit 1`;
  const { networks } = await setUp(Infinity, script);
  const network = networks.take({ reach: 'none', api: null });
  network.opened();
  expect(readContainerFailure(folder, network)).toBe(null);
  writeFileSync(join(folder, 'fail'), '');
  await until(() => network.problem() !== null);
  const reason = 'this machine could not create its network: no tun device';
  expect(readContainerFailure(folder, network)).toMatchObject({ outcome: 'lost', causedBy: 'machine', reason });
  writeFileSync(join(folder, 'job.pid'), '7');
  expect(readContainerFailure(folder, network)).toBe(null);
});

test('a pasta that fails leaves no process behind', async () => {
  const file = join(await tempFolder(), 'pid');
  // As with the real one, its child waits for a signal and does not read its input.
  const { networks } = await setUp(Infinity, `sleep 600 & echo $! >${file}; exit 1`);
  networks.take({ reach: 'outgoing', api: null }).opened();
  const child = await pidIn(file);
  onTestFinished(() => {
    if (runs(child)) process.kill(child, 'SIGKILL');
  });
  await until(() => !runs(child));
});

test.each([
  ['a process in the network of the runner', 'echo $$', /is in the network of this machine/],
  ['something that is no pid', 'echo ready', /cannot be examined/],
])('a job that waits for its network does not start if pasta reports %s', async (_, report, problem) => {
  const { networks } = await setUp(Infinity, `${report}; exec cat`);
  const network = networks.take({ reach: 'none', api: null });
  const pipe = network.files[0]?.replace('self', String(process.pid));
  const job = promisify(execFile)('sh', ['-c', `exec "$@" 3<${pipe}`, 'sh', ...network.enter(['echo', 'started'], 3)]);
  await expect(job).rejects.toMatchObject({ stdout: '', stderr: 'its network could not be made\n' });
  network.opened();
  expect(network.problem()).toMatch(problem);
});

test('a runner of root does not start a job in its own network, as it would if a pid were used again', async () => {
  const inNetworkOf = await createInNetworkOf();
  expect(() => inNetworkOf(process.pid, () => 'started')).toThrow('is in the network of this machine');
});
