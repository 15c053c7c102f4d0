import { randomBytes } from 'node:crypto';
import { type Logger, pino } from 'pino';
import { RunnerHost } from '../../../node/worker/attempts/runner-host.ts';
import type { ReportSink } from '../../../node/worker/control/control.ts';
import { type ConnectedWorker, connectWorker } from '../../../node/worker/remote/connect-worker.ts';
import { admit } from '../../../node/worker/remote/link/admit.ts';
import { MemberAddresses } from '../../../node/worker/remote/link/member-addresses.ts';
import { makeWorkerCredential } from '../../../src/access/worker-credential.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import type { AcceptedEnd, FleetOrder } from './simulated-fleet.ts';
import { SimulatedRunner } from './simulated-runner.ts';

/** The process of a `SimulatedFleet`. Its workers are those of the product, without runner processes, files and logs. */

const UNREACHABLE_MS = 300_000;
const GIB = 2 ** 30;

const accepted: AcceptedEnd[] = [];

process.on('disconnect', () => process.exit());
process.on('message', (order: FleetOrder | 'ends') => {
  if (order === 'ends') return void process.send?.(accepted);
  const logger = pino({ level: 'error' }, process.stderr);
  for (let n = 1; n <= order.workers; n += 1) void keepRunning(order, `${order.name}-${n}`, logger);
});

/** As a service does, it starts a new worker when the cluster has forgotten the previous one. */
async function keepRunning(order: FleetOrder, name: string, logger: Logger): Promise<never> {
  using addresses = new MemberAddresses(Math.random, { urls: order.urls, env: {} });
  for (;;) {
    const credential = makeWorkerCredential(randomBytes(32));
    const patience = { unreachableMs: UNREACHABLE_MS, signal: new AbortController().signal };
    await admit({ addresses, logger }, { poolToken: order.token, credential, name, ...patience });
    const worker = await connectWorker({ addresses, logger }, { token: credential.token, ...patience });
    const host = hostOf(worker, credential.id, order, logger);
    await host.start();
    const end = await Promise.race([worker.session.ended, worker.reports.refused]);
    if (end.code !== 'unauthenticated') throw end;
    await host.stop('killJobs');
  }
}

function hostOf(worker: ConnectedWorker, self: NodeId, { name, cpu, jobMs }: FleetOrder, logger: Logger): RunnerHost {
  const { assignments, lease, leaseMs } = worker;
  const host = new RunnerHost(
    {
      self,
      assignments,
      reports: recording(worker.reports),
      lease,
      secrets: { reveal: notSimulated, apiEnvironment: () => ({}), routePaths: () => null },
      logs: { ended() {} },
      disk: { reserve: () => null, release() {} },
      supervisor: new SimulatedRunner(jobMs),
      files: {
        release: () => null,
        prepare: notSimulated,
        discard: notSimulated,
        withOutputs: notSimulated,
        canStore: notSimulated,
        stop() {},
      },
      images: { prepare: notSimulated, stop() {}, ended() {} },
      commandLine: { prepare: notSimulated },
      helperImage: { prepare: notSimulated },
      offer: { review: (offered, level) => ({ ...offered, level }), onChange() {} },
      logger,
    },
    {
      total: { ...ZERO, cpuMilli: cpu * 1000, memoryBytes: cpu * 4 * GIB, diskBytes: 100 * GIB },
      labels: { fleet: name },
      leaseMs,
      isolations: ['process'],
      jobUser: null,
      sandboxPaths: [],
      devices: [],
    },
  );
  assignments.listen({
    dropped: (attempt) => host.dropped(attempt),
    changed(events) {
      host.changed(events);
      host.runnerChanged();
    },
  });
  return host;
}

function recording(reports: ReportSink): ReportSink {
  return {
    register: (registration) => reports.register(registration),
    stop: (incarnation, what) => reports.stop(incarnation, what),
    started: (starts) => reports.started(starts),
    handBack: (jobs) => reports.handBack(jobs),
    async ended(ends, ahead) {
      const results = await reports.ended(ends, ahead);
      for (const [i, { job, attempt, end }] of ends.entries()) {
        if (results[i]?.ok === true && end.outcome === 'succeeded') accepted.push({ job, attempt });
      }
      return results;
    },
  };
}

function notSimulated(): never {
  throw new Error('a simulated worker has no files, images or secrets');
}
