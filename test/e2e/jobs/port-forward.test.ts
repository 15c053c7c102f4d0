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
/** Serves its folder, and stores uploads there. */
const SERVER = `
import http.server
class Handler(http.server.SimpleHTTPRequestHandler):
    def do_PUT(self):
        with open(self.path[1:], "wb") as file:
            file.write(self.rfile.read(int(self.headers["content-length"])))
        self.send_response(204)
        self.end_headers()
class Server(http.server.ThreadingHTTPServer):
    request_queue_size = ${PARALLEL_REQUESTS}
server = Server(("127.0.0.1", ${PORT}), Handler)
print("listening", flush=True)
server.serve_forever()`;

it(
  "forwards HTTP and a large file to a team's sandbox, but not for another team",
  needs('sandboxes', 'python'),
  async () => {
    await cluster().untilOffered('sandbox');
    const [entry, ofJob] = [cluster().node(0), cluster().node(1)];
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
    expect((await fetch(`${url}/file`, { method: 'PUT', body: file })).status).toBe(204);
    expect(hashOf(await (await fetch(`${url}/file`)).bytes())).toBe(hashOf(file));
    const listings = Array.from({ length: PARALLEL_REQUESTS }, async () => (await fetch(url)).text());
    for (const listing of await Promise.all(listings)) expect(listing).toContain('href="file"');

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
  },
);

function hashOf(data: Uint8Array): string {
  return createHash('sha256').update(data).digest('hex');
}
