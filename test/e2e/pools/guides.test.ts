import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePort } from '../../support/free-address.ts';
import { firstExample, runExample } from '../../support/pools/first-job.ts';

const PROGRAM = join(import.meta.dirname, '../../../examples/pool-command/processes.ts');
const PORTS = '--p2p 127.0.0.1:0 --grpc 127.0.0.1:0';
/** As the member suggests it. */
const CONNECT = `eval "$(grep '^ *export QUORATE_' log)"`;
const SHOW_ZONE = `quorate run -- sh -c 'echo "zone \${TZ-unset}"'`;

it.each([
  ['pools.md', 'dev'],
  ['pools/command.md', 'up --bootstrap --config config.json'],
])("runs the first example of %s, whose jobs get none of the member's variables", async (page, member) => {
  const address = `127.0.0.1:${await freePort()}`;
  const example = firstExample(page)
    .replace('/opt/processes.ts', PROGRAM)
    .replace(/^quorate /m, `quorate ${member} --no-runner --http ${address} ${PORTS}\n${CONNECT}\n$&`);
  expect(await runExample(example + SHOW_ZONE, { TZ: 'UTC', QUORATE_URL: `http://${address}` })).toMatch(
    /^hello$.*^zone unset$/ms,
  );
});
