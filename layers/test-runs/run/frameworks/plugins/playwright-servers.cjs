// The servers that Playwright starts for its tests, which it calls `webServer`.

const { spawn } = require('node:child_process');
const { existsSync, readFileSync, readlinkSync, writeSync } = require('node:fs');
const { connect } = require('node:net');
const { hostname } = require('node:os');
const { onSpawn } = require('./child-processes.cjs');

const CONNECT_MS = 1000;
const BOOT_ID = '/proc/sys/kernel/random/boot_id';
const NAMESPACE = '/proc/self/ns/net';

/** @typedef {{ command?: string, port?: number, url?: string, reuseExistingServer?: boolean }} Server */

/** @type {(config: { webServer?: Server | Server[], projects?: object[] }) => Server[]} */
const serversOf = ({ webServer = [], projects = [] }) => [webServer ?? [], ...projects.map(serversOf)].flat();

/**
 * Returns an id that is equal for processes that share their ports. Only Linux has more than one network on a machine.
 */
function networkId() {
  const boot = existsSync(BOOT_ID) ? readFileSync(BOOT_ID, 'utf8').trim() : hostname();
  return `${boot}/${existsSync(NAMESPACE) ? readlinkSync(NAMESPACE) : ''}`;
}

/**
 * Returns the address of a server, or null if the server announces it in its output.
 * @type {(server: Server) => { host: string, port: number } | null}
 */
function addressOf({ port, url }) {
  if (!url) return port ? { host: 'localhost', port: Number(port) } : null;
  const parsed = new URL(url);
  const usual = parsed.protocol === 'https:' ? 443 : 80;
  return { host: parsed.hostname.replace(/^\[|\]$/g, ''), port: Number(parsed.port || usual) };
}

/** @type {(address: { host: string, port: number }) => Promise<boolean>} */
function isListening(address) {
  const socket = connect({ ...address, timeout: CONNECT_MS });
  return new Promise((resolve) => {
    socket.on('connect', () => resolve(true));
    for (const failure of ['error', 'timeout']) socket.on(failure, () => resolve(false));
  }).finally(() => socket.destroy());
}

/**
 * Prints the lines of `Framework.findPorts`.
 * @param {Server[]} servers
 */
async function printPorts(servers) {
  for (const server of servers) {
    const address = addressOf(server);
    const isServed = address !== null && server.reuseExistingServer && (await isListening(address));
    const port = address === null ? `the port of ${JSON.stringify(server.command)}` : `port ${String(address.port)}`;
    writeSync(1, `\nquorate-port ${isServed ? 'served' : 'free'} ${networkId()} ${port}\n`);
  }
}

/**
 * Makes sure that servers end with this process. Playwright gives each server a process group of its own, which would
 * keep the port after a batch is killed. A child that writes into a pipe of this process is not meant to outlive it, so
 * a guard kills that group when this process dies.
 */
function guardServers() {
  onSpawn({
    after(child, { detached }) {
      if (!detached || !child.stdout || !child.pid) return;
      const script = `read -r _ || kill -9 -${String(child.pid)}`;
      const guard = spawn('/bin/sh', ['-c', script], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
      for (const emitter of [guard, guard.stdin]) emitter.on('error', () => undefined).unref();
      child.on('close', () => guard.stdin.end('\n'));
    },
  });
}

module.exports = { guardServers, printPorts, serversOf };
