// The steps that set up a cluster, which would otherwise be manual. They run in the members' image, and log no token.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import { basename, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const REQUEST_MS = 10_000;
const RETRY_MS = 1000;

const { POD_NAME, NAMESPACE, QUORATE_DATA, SERVICE_URL, BUCKET_ADDRESS, BUCKET_SPACE, BUCKET_SECRET } = process.env;
const isFirst = POD_NAME === 'quorate-0';

const steps = {
  /** Prints a join token for one use, unless this Pod is a member already or creates the cluster. */
  async join() {
    if (isMember()) return;
    await retry('a join token', async () => {
      const adminToken = await storedToken();
      if (adminToken === '' && isFirst) return;
      if (adminToken === '') throw new Error('quorate-0 has not created the cluster yet');
      const headers = { authorization: `Bearer ${adminToken}`, 'content-type': 'application/json' };
      const answer = await askCluster('/v1/tokens/join', { method: 'POST', headers, body: '{}' });
      process.stdout.write((await answer.json()).token);
    });
  },

  /** Stores the admin token of a new or restored cluster in the Secret. */
  async publish() {
    if (!isFirst) return;
    const file = join(QUORATE_DATA, 'admin.token');
    const isRestored = isMember() && !existsSync(file);
    let token = '';
    await retry('the admin token', async () => {
      if ((await storedToken()) !== '') return;
      token ||= String(
        isRestored ? execFileSync('quorate', ['token', 'recover'], { stdio: 'pipe' }) : readFileSync(file),
      ).trim();
      if (token === '') throw new Error('its file is empty');
      await askSecret('PATCH', { stringData: { token } });
    });
  },

  /** Sets the bucket and the pools. */
  async configure() {
    await retry('the cluster', () => askCluster('/readyz'));
    if (BUCKET_ADDRESS) {
      const space = BUCKET_SPACE ? ['--space', BUCKET_SPACE] : [];
      runOrExit(['storage', 'set', BUCKET_ADDRESS, ...space, ...(BUCKET_SECRET ? [] : ['--member-credentials'])]);
    }
    for (const file of readdirSync('/chart').filter((name) => name.endsWith('.json'))) {
      const set = ['pool', 'set', basename(file, '.json'), join('/chart', file)];
      runOrExit([...set, '--dry-run']);
      runOrExit(set);
    }
  },
};

function runOrExit(args) {
  if (spawnSync('quorate', [...args, '--url', SERVICE_URL], { stdio: 'inherit' }).status !== 0) process.exit(1);
}

function isMember() {
  const format = join(QUORATE_DATA, 'format.json');
  return existsSync(format) && readFileSync(format, 'utf8').includes('"clusterId":"');
}

/** Repeats an attempt until it succeeds, and logs each failure that differs from the previous one. */
async function retry(what, attempt) {
  for (let reported = ''; ; await sleep(RETRY_MS)) {
    try {
      return await attempt();
    } catch (error) {
      const { message } = error.cause ?? error;
      if (message !== reported) process.stderr.write(`waiting for ${what}: ${message}\n`);
      reported = message;
    }
  }
}

async function askCluster(path, options) {
  const answer = await fetch(SERVICE_URL + path, { ...options, signal: AbortSignal.timeout(REQUEST_MS) });
  if (answer.status === 401) throw new Error('the cluster refuses the token in the Secret quorate-admin');
  if (!answer.ok) throw new Error(`${SERVICE_URL} answered with ${answer.status}`);
  return answer;
}

async function storedToken() {
  return atob((await askSecret('GET')).data?.token ?? '');
}

async function askSecret(method, body) {
  const options = {
    method,
    host: process.env.KUBERNETES_SERVICE_HOST,
    port: process.env.KUBERNETES_SERVICE_PORT,
    path: `/api/v1/namespaces/${NAMESPACE}/secrets/quorate-admin`,
    ca: readFileSync(join(ACCOUNT, 'ca.crt')),
    headers: {
      authorization: `Bearer ${readFileSync(join(ACCOUNT, 'token'), 'utf8')}`,
      'content-type': 'application/merge-patch+json',
    },
    signal: AbortSignal.timeout(REQUEST_MS),
  };
  const answer = await new Promise((resolve, reject) => {
    request(options, resolve).on('error', reject).end(JSON.stringify(body));
  });
  const content = await json(answer);
  if (answer.statusCode !== 200) throw new Error(`Kubernetes answered with ${answer.statusCode}: ${content.message}`);
  return content;
}

await steps[process.argv[2]]();
