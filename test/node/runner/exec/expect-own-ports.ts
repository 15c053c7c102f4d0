import { once } from 'node:events';
import { existsSync, readlinkSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished } from 'vitest';
import type { AttemptKey } from '../../../../node/platform/attempts/attempt-layout.ts';
import { allPidsIfReadable } from '../../../../node/runner/processes/process-identity.ts';
import { type ConnectedNode, until } from '../support.ts';
import { ExecClient } from './exec-client.ts';

const PORT = 8123;
/** Prints its network, answers one connection after the end of its input, and exits. */
const SERVER = `use Socket; $| = 1;
  socket(S, PF_INET, SOCK_STREAM, 0); bind(S, sockaddr_in(${PORT}, INADDR_LOOPBACK)) or die $!; listen(S, 1);
  print readlink("/proc/self/ns/net"), "\\n";
  accept(C, S); print C uc join "", <C>; close C`;

/** Checks that clients reach the loopback interface of an isolated job, and not that of its machine. */
export async function expectOwnPorts(
  node: ConnectedNode,
  startJob: (command: readonly string[]) => AttemptKey,
): Promise<void> {
  const ofMachine = createServer((socket) => socket.end('the machine'));
  onTestFinished(() => void ofMachine.close());
  await once(ofMachine.listen(0, '127.0.0.1'), 'listening');
  const { port } = ofMachine.address() as AddressInfo;
  const key = startJob(['perl', '-e', SERVER]);
  await until(() => existsSync(node.layout(key).stdout));
  const network = await until(() => /^net:\[\d+\]$/m.exec(node.output(key))?.[0]);

  expect(await new ExecClient(node.supervisor.openExec({ key, port })).end()).toMatchObject({
    kind: 'refused',
    error: { code: 'wrongState', message: `nothing listens on port ${port} of the job` },
  });

  const client = new ExecClient(node.supervisor.openExec({ key, port: PORT }));
  client.type('hello');
  client.send({ kind: 'endOfInput' });
  expect(await client.end()).toMatchObject({ kind: 'exited' });
  expect(client.text()).toBe('HELLO');

  // The helper ends with the job, and the network is not kept for another job.
  expect((await node.ended(key)).end.outcome).toBe('succeeded');
  await until(() => allPidsIfReadable().every((pid) => networkOf(pid) !== network));
}

function networkOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return null;
  }
}
