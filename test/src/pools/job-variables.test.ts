import { expect, it } from 'vitest';
import {
  formatSources,
  jobVariables,
  SOURCES_VARIABLE,
  type VariableSources,
} from '../../../src/pools/job-variables.ts';

const chosen = (env: Record<string, string>, sources: VariableSources = { plain: Object.keys(env) }) =>
  jobVariables({ ...env, [SOURCES_VARIABLE]: formatSources(sources) }, 'of-the-machine');

it('passes nothing of a worker that was started by hand, unless it is listed', () => {
  expect(jobVariables({ TZ: 'UTC' }, null).passed).toEqual({});
  expect(jobVariables({ TZ: 'UTC', A: '1', QUORATE_JOB_VARIABLES: 'A,B' }, null).passed).toEqual({ A: '1' });
});

it('decides by the source, and names what it withholds', () => {
  const env = { MODE: 'ci', JAVA_HOME: '/opt/java', IDENTITY_HEADER: 'injected', DB_PATH: 'hidden' };
  expect(chosen(env, { plain: ['MODE'] }).passed).toEqual({ MODE: 'ci' });
  expect(chosen({ ...env, QUORATE_JOB_VARIABLES: 'DB_PATH' }, { secret: ['DB_PATH'], others: 'image' })).toEqual({
    passed: { JAVA_HOME: '/opt/java' },
    withheld: ['MODE', 'IDENTITY_HEADER', 'DB_PATH'],
  });
});

it.each<Record<string, string>>([
  { SLURM_JWT: 'a', VAULT_TOKEN: 'a', AWS_ACCESS_KEY_ID: 'a', PGPASSWORD: 'a', MYSQL_PWD: 'a' },
  { HTTPS_PROXY: 'http://me:a@proxy', http_proxy: 'me:a@proxy:3128', JAVA_OPTS: '-Dhttp.proxyPassword=a' },
  { NOMAD_TOKEN: '0123456789', COPY: 'x 0123456789', OWN: 'of-the-machine' },
  { SSHPASS: 'a', DBPASS: 'a', API_KEYS: 'a', SLACK_WEBHOOK_URL: 'https://hooks/a' },
  { HEADER: 'Bearer a', OPTIONS: '--password a' },
  { HOME: '/root', TMPDIR: '/scratch', QUORATE_URL: 'http://member' },
])('withholds %j from any source', (env) => expect(chosen(env).passed).toEqual({}));

it('passes what only resembles a credential', () => {
  const env = {
    TOKENIZERS_PARALLELISM: 'false',
    PROXY_BYPASS: 'a',
    GIT_AUTHOR_EMAIL: 'a@b',
    NODE_PATH: '/lib:/opt/node@22',
    INDEX: 'http://a:81/@b',
  };
  expect(chosen(env).passed).toEqual(env);
});

it("keeps a job's calls of the API from a proxy", () => {
  expect(chosen({ http_proxy: 'http://proxy:3128', NO_PROXY: 'a' }).passed).toMatchObject({ no_proxy: 'a,127.0.0.1' });
});
