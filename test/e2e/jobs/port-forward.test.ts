import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { QuorateClient } from '../../../src/client/client.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { needs } from '../../support/needs/needs.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const cluster = useSharedCluster({ size: 3 });

const PORT = 8080;
const FILE_BYTES = 100_000_000;
const PARALLEL_REQUESTS = 20;
/** Answers a GET with its path, and a PUT with the hash of its body. */
const SERVER = `
import hashlib, http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(self.path)
    def do_PUT(self):
        self.answer(hashlib.sha256(self.rfile.read(int(self.headers["content-length"]))).hexdigest())
    def answer(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
class Server(http.server.ThreadingHTTPServer):
    request_queue_size = ${PARALLEL_REQUESTS}
server = Server(("127.0.0.1", ${PORT}), Handler)
print("listening", flush=True)
server.serve_forever()`;

it('carries HTTP and 100 MB to a sandbox, but not for another team', needs('sandboxes', 'python'), async () => {
  await cluster().untilOffered('sandbox');
  const entry = cluster().node(0);
  const ofJob = cluster().node(1);
  const token = await entry.api.teamToken('forwarding');
  const team = await entry.withToken(token);
  const { id } = await team.submit({
    command: ['/usr/bin/python3', '-c', SERVER],
    isolation: 'sandbox',
    constraints: [`host == ${ofJob.name}`],
    resources: { cpu: 0.1 },
  });
  await waitUntil('the server listens', async () => (await team.logs(id)).includes('listening') || null);
  const env = { QUORATE_URL: (await entry.requireFile()).http, QUORATE_TOKEN: token };
  const command = spawn(QUORATE, ['port-forward', '--json', id, String(PORT)], { env: cleanEnvironment(env) });
  onTestFinished(() => void command.kill());
  const exited = once(command, 'exit');
  const errors = text(command.stderr);
  const [line] = await once(createInterface(command.stdout), 'line');
  const { localPort } = JSON.parse(String(line)) as { readonly localPort: number };
  const url = `http://127.0.0.1:${localPort}`;

  const file = randomBytes(FILE_BYTES);
  const upload = await fetch(url, { method: 'PUT', body: file });
  expect(await upload.text()).toBe(createHash('sha256').update(file).digest('hex'));
  const paths = Array.from({ length: PARALLEL_REQUESTS }, (_, number) => `/${number}`);
  expect(await Promise.all(paths.map(async (path) => (await fetch(url + path)).text()))).toEqual(paths);

  const otherToken = await entry.api.teamToken('not-forwarding');
  const other = new QuorateClient({ urls: [env.QUORATE_URL], token: otherToken });
  await expect(other.jobs.connect(id, { port: PORT })).rejects.toMatchObject({ code: 'notFound' });
  const refused = await runQuorate(['port-forward', id, String(PORT)], {
    env: { ...env, QUORATE_TOKEN: otherToken },
  });
  expect(refused).toMatchObject({ code: 4, stdout: '' });

  await new QuorateClient({ urls: [env.QUORATE_URL], token }).jobs.cancel(id);
  expect(await exited).toEqual([0, null]);
  expect(await errors).toBe('');
});
