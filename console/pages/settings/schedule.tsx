import type { VNode } from 'preact';
import type { FiringView, ScheduleView } from '../../../src/api/views/schedule-view.ts';
import { formatNumber, formatQuantity } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { missingInputsWarning } from '../../../src/client/missing-inputs.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo, useParameters } from '../../routing/location.ts';
import { Empty, Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State, type Tone } from '../../ui/state.tsx';
import { Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { POLLING_REFRESH } from './paging.ts';
import { OVERLAP_TEXTS, ScheduleActions } from './schedule-actions.tsx';
import { defined } from './setting.ts';

const OUTCOME_TONES: Readonly<Record<FiringView['outcome'], Tone>> = {
  fired: 'good',
  skipped: 'off',
  buffered: 'waiting',
  missed: 'warn',
  refused: 'bad',
};

export function SchedulePage({ id }: { readonly id: string }): VNode {
  const where = defined({ project: useParameters()['project'] });
  const query = useQuery([id, where], (signal) => client.schedules.get(id, { ...where, signal }), POLLING_REFRESH);
  const { value } = query;
  return (
    <Page
      title={id}
      trail={[['Schedules', pathTo(['schedules'])]]}
      status={value && <State state={value.state} />}
      actions={value && can('jobs:write', value.project) && <ScheduleActions schedule={value} />}
    >
      <Loaded query={query}>{(schedule) => <Schedule schedule={schedule} />}</Loaded>
    </Page>
  );
}

function Schedule({ schedule }: { readonly schedule: ScheduleView }): VNode {
  const { name, project, lastError, timeZone, firings } = schedule;
  const { value: warning } = useQuery(
    [schedule.spec.inputs],
    async () => (can('blobs:read', project) ? await missingInputsWarning(client, schedule) : null),
    POLLING_REFRESH,
  );
  return (
    <>
      {warning && <p class="notice warn">Warning: {warning}.</p>}
      {lastError !== null && (
        <p class="notice warn">
          <span>
            Last error, <Ago time={lastError.at} />: {lastError.message}
          </span>
        </p>
      )}
      <Facts
        facts={{
          Project: project,
          When: <code>{schedule.cron}</code>,
          'Time zone': timeZone,
          'If the previous job runs': OVERLAP_TEXTS[schedule.overlap],
          'Catch up': schedule.catchUp,
          Owner: schedule.owner,
          Fired: formatNumber(schedule.fired),
          Skipped: formatNumber(schedule.skipped),
          Missed: `${schedule.missedCount === 'atLeast' ? 'at least ' : ''}${formatNumber(schedule.missed)}`,
          Refused: formatNumber(schedule.refused),
          'Unfinished jobs': formatNumber(schedule.unfinished),
        }}
      />
      <div class="columns">
        <Section
          title="Past firings"
          actions={<a href={pathTo(['jobs'], { schedule: name, project })}>All its jobs</a>}
        >
          <Table
            label="Past firings"
            rows={firings}
            keyOf={(firing) => String(firings.indexOf(firing))}
            columns={[
              { title: 'Outcome', cell: (firing) => <FiringOutcomeState firing={firing} /> },
              { title: 'Job', kind: 'main', cell: jobOf },
              {
                title: 'Due',
                isOptional: true,
                cell: ({ due }) => (due === null ? 'manual' : localTime(due, timeZone)),
              },
              { title: 'Time', kind: 'number', cell: ({ at }) => <Ago time={at} /> },
            ]}
            empty={<Empty title="It has not fired yet." />}
          />
        </Section>
        <Section title="Next firings">
          <Table
            label="Next firings"
            rows={schedule.next}
            keyOf={(time) => time}
            columns={[
              { title: `Due (${timeZone})`, kind: 'main', cell: (time) => localTime(time, timeZone) },
              { title: 'Time', kind: 'number', cell: (time) => <Ago time={time} /> },
            ]}
            empty={
              <Empty
                title={schedule.paused ? 'None until it is resumed.' : 'Its cron expression has no further times.'}
              />
            }
          />
        </Section>
      </div>
      <Section title="Job">
        <pre>{JSON.stringify(schedule.spec, null, 2)}</pre>
      </Section>
    </>
  );
}

export function FiringOutcomeState({ firing: { outcome } }: { readonly firing: FiringView }): VNode {
  return <State state={outcome} tone={OUTCOME_TONES[outcome]} />;
}

function jobOf({ outcome, job, count, error }: FiringView): VNode | string {
  if (error !== null) return <span title={error.message}>{error.message}</span>;
  if (outcome === 'missed') return formatQuantity(count, 'firing');
  // A buffered firing has a job id before the job exists, so only a fired job is linked.
  if (job === null || outcome !== 'fired') return 'the previous job had not ended';
  return (
    <a class="mono" href={pathTo(['jobs', job])}>
      {shortId(job)}
    </a>
  );
}

function localTime(time: string, timeZone: string): string {
  const style = { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' } as const;
  try {
    return new Date(time).toLocaleString('en', { ...style, timeZone });
  } catch {
    // The node may know a time zone that the browser does not, so the unformatted time is the fallback.
    return time;
  }
}
