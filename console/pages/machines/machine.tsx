import type { VNode } from 'preact';
import type { RunnerCondition } from '../../../src/api/views/runner-summary.ts';
import type { RunnerView } from '../../../src/api/views/runner-view.ts';
import { formatNumber, formatSize } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { JobTable } from '../../shared/job-table.tsx';
import { CONDITION_TONES, shownMachineName } from '../../shared/machine-table.tsx';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { Empty, Facts, Meter, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';

const REFRESH_MS = 5000;

/** The number of jobs on a page. It is small because each job takes one request. */
const PAGE_JOBS = 20;

export function MachinePage({ id }: { readonly id: string }): VNode {
  const query = useQuery(
    [id],
    async (signal) => (await client.call('GET /v1/runners', { query: { id }, signal })).items[0] ?? null,
    { on: (event) => event.subject === id || (event.kind === 'job' && event.job?.runner === id), everyMs: REFRESH_MS },
  );
  const runner = query.value;
  const condition = runner && machineCondition(runner);
  return (
    <Page
      title={
        runner
          ? shownMachineName({ id, name: runner.worker?.name ?? runner.hosted?.name ?? runner.labels['host'] ?? null })
          : 'Machine'
      }
      trail={[['Machines', pathTo(['machines'])]]}
      status={condition && <State state={condition} tone={CONDITION_TONES[condition]} />}
      actions={runner && runner.state !== 'lost' && can('runners:write') && <Drain {...runner} />}
    >
      <Loaded query={query}>
        {(found) =>
          found === null ? (
            <Empty title="The cluster has no machine with this id">
              <p>A worker that has left is forgotten, and gets a new id when it starts again.</p>
            </Empty>
          ) : (
            <Machine {...found} />
          )
        }
      </Loaded>
    </Page>
  );
}

function machineCondition({ state, paused, stopped, running }: RunnerView): RunnerCondition {
  if (state === 'lost') return 'lost';
  if (paused !== undefined) return 'paused';
  if (stopped !== undefined) return 'stopped';
  if (state === 'draining') return 'draining';
  return running.length === 0 ? 'idle' : 'busy';
}

function Drain({ id, state, worker }: RunnerView): VNode {
  const verb = state === 'draining' ? 'undrain' : 'drain';
  return (
    <Action
      key={verb}
      label={verb === 'drain' ? 'Drain' : 'Undrain'}
      command={commandLine(['runner', verb, id])}
      run={async () => {
        await client.call(`POST /v1/runners/:id/${verb}`, { params: { id } });
      }}
    >
      <p>{verb === 'drain' ? 'The machine finishes its jobs and gets no new ones.' : 'The machine gets jobs again.'}</p>
      {verb === 'drain' && worker !== undefined && (
        <p>
          Its worker then exits, and leaves the list of machines. The service quorate-worker does not start until you
          remove <code>/var/lib/quorate-worker/drained</code>.
        </p>
      )}
    </Action>
  );
}

function Machine(runner: RunnerView): VNode {
  const { id, state, paused, worker, hosted, load, labels, running } = runner;
  const kindIfNoWorker = hosted ? 'hosted runner' : 'member';
  return (
    <>
      {state === 'lost' && (
        <p class="notice bad">
          The cluster has lost contact with this machine. Check its network and its Quorate process.
        </p>
      )}
      {paused && <p class="notice warn">It gets no jobs until its self-test succeeds: {paused.reason}</p>}
      <Facts
        facts={{
          Kind: worker ? 'worker' : kindIfNoWorker,
          Pool: worker && (
            <a
              href={
                worker.machine === undefined
                  ? pathTo(['machines'], { pool: worker.pool })
                  : pathTo(['pools', worker.pool])
              }
            >
              {worker.pool}
            </a>
          ),
          Projects: worker?.projects?.join(', '),
          'Load average': load && formatNumber(load.load1),
          'Free memory': load && formatSize(load.memoryFree),
          'Free disk space': load && formatSize(load.diskFree),
          'Jobs left': worker?.jobsLeft,
          Ends: worker?.endsAt && <Ago time={worker.endsAt} />,
          ID: <code title={id}>{shortId(id)}</code>,
        }}
      />
      {hosted?.resources !== 'uncounted' && (
        <Section title="Resources that jobs have requested">
          <Facts facts={resourceMeters(runner)} />
        </Section>
      )}
      {can('jobs:read') && (
        <Section title="Jobs">
          <MachineJobs runner={id} ids={running} />
        </Section>
      )}
      <Section title="Labels">
        <div class="panel row">
          {Object.entries(labels).map(([name, value]) => (
            <span key={name} class="tag">
              {name}={value}
            </span>
          ))}
        </div>
      </Section>
    </>
  );
}

function resourceMeters({ total, free }: RunnerView): Readonly<Record<string, VNode | false>> {
  const meter = (all: number, left: number, format = formatNumber): VNode | false =>
    all > 0 && <Meter used={all - left} total={all} text={`${format(all - left)} of ${format(all)}`} />;
  return {
    CPUs: meter(total.cpu, free.cpu),
    Memory: meter(total.memory, free.memory, formatSize),
    GPUs: meter(total.gpu, free.gpu),
    Disk: meter(total.disk, free.disk, formatSize),
    ...Object.fromEntries(
      Object.entries(total.custom).map(([name, all]) => [name, meter(all, free.custom[name] ?? 0)]),
    ),
  };
}

/**
 * Lists the jobs that run on a machine.
 * @param ids The jobs that the machine had when it was last read. They are needed to recognize later events of these
 * jobs, which may no longer name the runner.
 */
function MachineJobs({ runner, ids }: { readonly runner: string; readonly ids: readonly string[] }): VNode {
  const after = useLocation().searchParams.get('after') ?? '';
  const query = useQuery(
    [runner, after],
    async (signal) => {
      const { items } = await client.call('GET /v1/runners', { query: { id: runner }, signal });
      const rest = items[0]?.running.filter((id) => id > after) ?? [];
      const jobs = await Promise.all(
        rest
          .slice(0, PAGE_JOBS)
          .map((id) => client.call('GET /v1/jobs/:id', { params: { id }, query: { consistency: 'stale' }, signal })),
      );
      return { jobs, next: rest.length > PAGE_JOBS ? rest[PAGE_JOBS - 1] : null };
    },
    { on: (event) => event.kind === 'job' && (event.job?.runner === runner || ids.includes(event.subject)) },
  );
  return (
    <Loaded query={query}>
      {({ jobs, next }) => (
        <>
          {jobs.length === 0 ? <Empty title="No job runs here now" /> : <JobTable jobs={jobs} />}
          <Pager next={next} />
        </>
      )}
    </Loaded>
  );
}
