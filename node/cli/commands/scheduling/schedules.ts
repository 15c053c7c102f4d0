import type { FiringView, ScheduleView } from '../../../../src/api/views/schedule-view.ts';
import { formatCommand, formatCount } from '../../../../src/api/wording/format.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { missingInputsWarning } from '../../../../src/client/missing-inputs.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { filesFromFlags, withFiles } from '../../flags/files-from-flags.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { readSpec } from '../../flags/read-spec.ts';
import { overriddenBy, specFromFlags } from '../../flags/spec-from-flags.ts';
import type { Result } from '../../terminal/result.ts';
import { formatFields, pageResult, table } from '../../terminal/table.ts';
import type { SCHEDULE } from './scheduling-commands.ts';

export const schedule: Action<typeof SCHEDULE> = {
  async create(context, { name, command }, options) {
    const { cron, timeZone, overlap, catchUp, file, paused, jobName } = options;
    const next = `quorate schedule create ${name} --cron "0 2 * * *" -- COMMAND`;
    if (cron === undefined) throw new UsageError('--cron is required', next);
    if (file === undefined && command.length === 0 && options.image === undefined) {
      throw new UsageError('nothing to submit', `${next}, or --file FILE`);
    }
    if (file === '-' && options.stdin === '-')
      throw new UsageError('--file and --stdin cannot both read standard input');
    const client = connect(context, options);
    const flags = withFiles(
      await specFromFlags(context, client, command, { ...options, ...omitUndefined({ name: jobName }) }),
      await filesFromFlags(context, client, options),
    );
    const spec = overriddenBy(flags, file === undefined ? { command: [] } : await readSpec(context, file)) as JobSpec;
    const request = { name, cron, ...omitUndefined({ timeZone, overlap, catchUp }), spec, ...(paused && { paused }) };
    return await checkedResult(client, await client.schedules.create(request));
  },
  async list(context, _, { limit, project, ...options }) {
    const page = await connect(context, options).schedules.list({ limit, project });
    return pageResult(page, { heading: LIST_HEADING, rowOf: scheduleRow, optional: LIST_OPTIONAL });
  },
  async show(context, { name }, { project, ...options }) {
    return scheduleResult(await connect(context, options).schedules.get(name, { project }));
  },
  async set(context, { name }, { cron, timeZone, overlap, catchUp, file, project, ...options }) {
    const spec = file === undefined ? undefined : ((await readSpec(context, file)) as JobSpec);
    const change = omitUndefined({ cron, timeZone, overlap, catchUp, spec });
    if (Object.keys(change).length === 0) throw new UsageError('no setting was given', 'quorate schedule set --help');
    const client = connect(context, options);
    return await checkedResult(client, await client.schedules.set(name, change, { project }));
  },
  async pause(context, { name }, { project, ...options }) {
    return scheduleResult(await connect(context, options).schedules.set(name, { paused: true }, { project }));
  },
  async resume(context, { name }, { project, ...options }) {
    return scheduleResult(await connect(context, options).schedules.set(name, { paused: false }, { project }));
  },
  async trigger(context, { name }, { project, ...options }) {
    const firing = await connect(context, options).schedules.trigger(name, { project });
    const note = `The job is submitted when the previous job of ${name} has ended.`;
    return { value: firing, text: firing.job ?? '', note: firing.outcome === 'buffered' ? note : undefined };
  },
  async delete(context, { name }, { project, ...options }) {
    await connect(context, options).schedules.delete(name, { project });
    return { value: { name, deleted: true }, text: `${name} deleted` };
  },
};

async function checkedResult(client: QuorateClient, view: ScheduleView): Promise<Result> {
  const warning = await missingInputsWarning(client, view);
  if (warning === null) return scheduleResult(view);
  return {
    ...scheduleResult(view),
    value: { ...view, warnings: [{ message: warning }] },
    note: `quorate: warning: ${warning}`,
  };
}

function scheduleResult(view: ScheduleView): Result {
  return { value: view, text: (columns) => describeSchedule(view, columns) };
}

/**
 * Formats a schedule and its recent firings.
 * @param columns the width of the terminal, or null for no limit
 */
function describeSchedule(view: ScheduleView, columns: number | null): string {
  const { lastError, buffered, next } = view;
  const head = formatFields([
    ['schedule', view.name],
    ['project', view.spec.project ?? DEFAULT_NAME],
    ['state', view.state],
    ['cron', `${view.cron} (${view.timeZone})`],
    ['command', formatCommand(view.spec.command)],
    ['overlap', view.overlap],
    ['catch up', view.catchUp],
    ['next', next.length === 0 ? null : next.join(', ')],
    ['counts', countsOf(view)],
    ['unfinished', view.unfinished === 0 ? null : formatCount(view.unfinished, 'job')],
    ['buffered', buffered === null ? null : `${buffered.due ?? 'manual'} firing, until the unfinished jobs have ended`],
    ['last error', lastError === null ? null : `${lastError.at} ${lastError.message} (${lastError.code})`],
    ['owner', view.owner],
    ['created', view.createdAt],
  ]);
  if (view.firings.length === 0) return head;
  return `${head}\n\n${table(FIRINGS_HEADING, view.firings.map(firingRow), columns)}`;
}

const LIST_HEADING = [
  'SCHEDULE',
  'STATE',
  'CRON',
  'ZONE',
  'NEXT',
  'FIRED',
  'SKIPPED',
  'MISSED',
  'REFUSED',
  'PROJECT',
  'WHAT',
];
const LIST_OPTIONAL = ['ZONE', 'REFUSED', 'MISSED', 'SKIPPED', 'FIRED'];
const FIRINGS_HEADING = ['DUE', 'OUTCOME', 'JOB', 'WHY'];

function scheduleRow(view: ScheduleView): readonly string[] {
  const what = view.spec.name ?? formatCommand(view.spec.command);
  return [
    view.name,
    view.state,
    view.cron,
    view.timeZone,
    view.next[0] ?? '',
    String(view.fired),
    String(view.skipped),
    missedOf(view),
    String(view.refused),
    view.spec.project ?? DEFAULT_NAME,
    what,
  ];
}

function firingRow({ due, outcome, job, count, error }: FiringView): readonly string[] {
  const what = count === 1 ? outcome : `${outcome} ${count}`;
  return [due ?? 'manual', what, job ?? '', error === null ? '' : `${error.message} (${error.code})`];
}

function countsOf(view: ScheduleView): string {
  const { fired, skipped, refused } = view;
  return `${fired} fired, ${skipped} skipped, ${missedOf(view)} missed, ${refused} refused`;
}

function missedOf({ missed, missedCount }: ScheduleView): string {
  return missedCount === 'exact' ? String(missed) : `at least ${missed}`;
}
