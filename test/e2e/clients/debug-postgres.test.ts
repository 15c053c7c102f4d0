import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { startAtTerminal } from '../../support/command-line/terminal-session.ts';
import { launchBrowser, logIn, openTab } from '../../support/console/browser.ts';
import { importImage } from '../../support/images/import-image.ts';
import { needs } from '../../support/needs/needs.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const IMAGE = 'localhost/postgres';
/** Fills the current folder with BusyBox, and with the machine's PostgreSQL and its libraries. */
const COPY_PROGRAMS = `
version=$(ls /usr/lib/postgresql | tail -n 1) && from=/usr/lib/postgresql/$version
programs="$from/bin/postgres $from/bin/initdb $from/bin/psql $from/lib/plpgsql.so $from/lib/dict_snowball.so"
cp -RL --parents $programs /usr/share/postgresql/$version $(ldd $programs | grep -o '[[:space:]]/[^ ]*' | sort -u) .
mkdir -p bin etc && mkdir -m 1777 tmp && cp "$(command -v busybox)" bin/ && cp /etc/ld.so.cache etc/
for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
ln -s $from/bin/postgres $from/bin/initdb $from/bin/psql bin/
printf 'root:x:0:0::/:/bin/sh\\npostgres:x:70:70::/tmp:/bin/sh\\n' >etc/passwd`;
const SERVE = `#!/bin/sh
exec su postgres -c 'initdb --no-sync --auth trust /tmp/data && echo "host all all all trust" >>/tmp/data/pg_hba.conf &&
  exec postgres -D /tmp/data -h 0.0.0.0 -k /tmp -c dynamic_shared_memory_type=mmap'`;
const LOOK = `echo "found $(cat left) $(psql -At -c 'select item from orders')"`;

const cluster = useCluster({ size: 1 });

it(
  'finds the files and rows of a job that has failed against PostgreSQL, in a terminal and in the browser',
  { ...needs('containers', 'busybox', 'postgres', 'chromium'), timeout: 240_000 },
  async () => {
    const root = join(cluster().folder, 'image');
    mkdirSync(root);
    execFileSync('sh', ['-ec', COPY_PROGRAMS], { cwd: root });
    writeFileSync(join(root, 'bin/serve'), SERVE, { mode: 0o755 });
    await cluster().untilOffered('image');
    importImage(cluster().runnerDataOf(cluster().node(0)), { name: IMAGE, root, changes: ['EXPOSE 5432'] });
    const client = await cluster().client(...cluster().nodes);
    const grants = [{ projects: ['shop'], scopes: [...ROLES.submitter] }];
    const { token } = await client.tokens.create({ name: 'shop', grants });
    const env = { QUORATE_URL: client.url, QUORATE_TOKEN: token };
    const check = {
      image: IMAGE,
      services: [{ name: IMAGE, alias: 'db', command: ['serve'] }],
      variables: { PGHOST: 'db', PGUSER: 'postgres' },
      script: [
        'until psql -c "create table orders (item text unique)"; do sleep 1; done',
        `psql -c "insert into orders values ('tea')" && echo notes >left`,
        `psql -c "insert into orders values ('tea')"`,
      ],
    };
    const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ check }) });
    const { stdout } = await runQuorate(['pipeline', 'run', '-C', path, '--json'], { env });
    const { id, spec } = await client.jobs.get(JSON.parse(stdout).pipeline.jobs[0].id);
    const before = await client.pipelines.get(spec.group!);
    expect(before.status).toBe('failed');
    const allCopiesEnd = async () => {
      const { items } = await client.jobs.list({ labels: { 'quorate.debug.of': id } });
      for (const copy of items) expect(await client.jobs.wait(copy.id)).toMatchObject({ state: 'failed' });
      return items.length;
    };

    const terminal = await startAtTerminal(`exec ${QUORATE} debug ${id}`, env);
    await terminal.shows(/duplicate key[^]*Leave this shell/);
    terminal.type(`${LOOK}\n`);
    await terminal.shows(/found notes tea/);
    process.kill(terminal.pid, 'SIGKILL');
    expect(await allCopiesEnd()).toBe(1);

    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const { page } = await openTab(browser);
    await logIn(page, client.url, token);
    await page.goto(`${client.url}/ui/jobs/${id}?tab=debug`);
    await page.getByRole('button', { name: 'Run and debug' }).click();
    await page.locator('.xterm-rows', { hasText: 'Leave this shell' }).waitFor({ timeout: 120_000 });
    await page.keyboard.insertText(LOOK);
    await page.keyboard.press('Enter');
    await page.locator('.xterm-rows', { hasText: 'found notes tea' }).waitFor();
    await page.close();
    expect(await allCopiesEnd()).toBe(2);
    expect(await client.pipelines.get(spec.group!)).toEqual(before);
  },
);
