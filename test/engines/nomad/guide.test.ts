import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { hostname } from 'node:os';
import { pipeline } from 'node:stream';
import { connect } from 'node:tls';
import { expect, it } from 'vitest';
import { firstExample, runExample } from '../../support/pools/first-job.ts';
import { SCENARIO } from '../../support/pools/scenario.ts';
import { AGENT, jobsInNomad } from './agent.ts';

it("runs the guide's first example, whose jobs get none of Nomad's variables", SCENARIO, async () => {
  // The guide's agent has no TLS.
  const [ca, cert, key] = [AGENT.caFile, AGENT.certFile, AGENT.keyFile].map((file) => readFileSync(file!));
  const agent = { host: '127.0.0.1', port: Number(new URL(AGENT.address!).port), ca, cert, key };
  await using plain = createServer((socket) => pipeline(socket, connect(agent), socket, () => {}));
  await once(plain.listen(4646, '127.0.0.1'), 'listening');
  const example = firstExample('pools/nomad.md')
    .replace(/^quorate secret set .*/m, `$& <${AGENT.tokenFile}`)
    // An agent without root has no task driver `exec`, and reserves no cores.
    .replace('kind: nomad', '$&\n  taskDriver: raw_exec\n  mhzPerCpu: 100');
  const output = await runExample(`${example}quorate run -- env`);
  expect(output.split('\n')).toContain(hostname());
  expect(output).not.toMatch(/^NOMAD_\w+=/m);
  expect(jobsInNomad()).toEqual([]);
});
