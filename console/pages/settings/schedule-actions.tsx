import type { VNode } from 'preact';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import type { ScheduleView } from '../../../src/api/views/schedule-view.ts';
import type { ScheduleChange } from '../../../src/client/resources/scheduling-clients.ts';
import { client } from '../../api/client.ts';
import type { ChangeCondition } from '../../api/conditional-change.ts';
import { defaultProject } from '../../api/user.ts';
import { navigate, pathTo } from '../../routing/location.ts';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { FormAction } from './form-action.tsx';
import { defined, type GivenSettings, type FormSetting } from './setting.ts';

type Times = Pick<ScheduleView, 'cron' | 'timeZone' | 'overlap' | 'catchUp'>;

export const OVERLAP_TEXTS: Readonly<Record<ScheduleView['overlap'], string>> = {
  skip: 'skip the firing',
  bufferOne: 'fire once it has ended',
  cancelOther: 'cancel it',
  allowAll: 'run both',
};

export function pathOfSchedule({ name, project }: Pick<ScheduleView, 'name' | 'project'>): string {
  return pathTo(['schedules', name], { project });
}

export function CreateSchedule(): VNode {
  const create = async (given: GivenSettings): Promise<void> => {
    const { name = '', cron = '', script = '', project, queue, image, file = '{}' } = given;
    const spec = { ...specOf(file), command: ['sh', '-c', script], ...defined({ project, queue, image }) };
    navigate(pathOfSchedule(await client.schedules.create({ ...changeOf(given), name, cron, spec })));
  };
  const heading = 'More about the job';
  return (
    <FormAction
      label="Create schedule"
      kind="primary"
      settings={[
        { flag: 'name', title: 'Name', isRequired: true, isOperand: true },
        { flag: 'project', title: 'Project', value: defaultProject(), isRequired: true },
        { flag: 'script', title: 'Shell command', kind: 'long', isRequired: true, isOperand: true },
        ...timeSettings({ cron: '0 2 * * *', timeZone: 'UTC', overlap: 'skip', catchUp: '1h' }),
        { flag: 'queue', title: 'Queue', placeholder: 'default', heading },
        { flag: 'image', title: 'Image', heading },
        {
          flag: 'file',
          title: 'Further fields in JSON',
          kind: 'long',
          isOperand: true,
          placeholder: '{"secrets": ["NPM_TOKEN"]}',
          heading,
        },
      ]}
      input="file"
      words={(flags, { name = 'NAME', script = 'COMMAND', file }) => [
        'schedule',
        'create',
        name,
        ...flags,
        ...fileFlag(file),
        '--',
        'sh',
        '-c',
        script,
      ]}
      run={create}
    />
  );
}

export function ScheduleActions({ schedule }: { readonly schedule: ScheduleView }): VNode {
  const { name, project, paused } = schedule;
  const wordsOf = (verb: string): string[] => ['schedule', verb, name, '--project', project];
  const verb = paused ? 'Resume' : 'Pause';
  const trigger = async (): Promise<VNode | void> => {
    const { outcome, error } = await client.schedules.trigger(name, { project });
    if (outcome === 'fired') return undefined;
    if (outcome === 'buffered') return <p>The job is submitted when the previous job has ended.</p>;
    throw new Error(`No job was submitted: ${error?.message ?? 'the previous job has not ended'}.`);
  };
  const save = async (given: GivenSettings, condition: ChangeCondition): Promise<void> => {
    const change = { ...changeOf(given), ...(given['file'] !== undefined && { spec: specOf(given['file']) }) };
    const query = { project, ...condition };
    const saved = await client.call('PUT /v1/schedules/:name', { params: { name }, query, body: change });
    if (saved.project !== project) navigate(pathOfSchedule(saved), 'replace');
  };
  const remove = async (): Promise<void> => {
    await client.schedules.delete(name, { project });
    navigate(pathTo(['schedules']));
  };
  return (
    <>
      {!paused && (
        <Action label="Run now" command={commandLine(wordsOf('trigger'))} run={trigger}>
          <p>
            The schedule {name} fires once. If its previous job has not ended: {OVERLAP_TEXTS[schedule.overlap]}.
          </p>
        </Action>
      )}
      <Action
        label={verb}
        title={`${verb} schedule`}
        command={commandLine(wordsOf(verb.toLowerCase()))}
        run={async () => {
          await client.schedules.set(name, { paused: !paused }, { project });
        }}
      >
        <p>
          {paused ? `${name} fires again from now on.` : `${name} stops firing until it is resumed. Its jobs continue.`}
        </p>
      </Action>
      <FormAction
        label="Edit"
        title="Save schedule"
        settings={settingsOf(schedule)}
        current={() =>
          client.schedules.get(name, { project }).then((now) => ({ settings: settingsOf(now), index: now.index }))
        }
        input="file"
        words={(flags, { file }) => [...wordsOf('set'), ...flags, ...fileFlag(file)]}
        run={save}
      />
      <Action
        label="Delete"
        title="Delete schedule"
        kind="danger"
        command={commandLine(wordsOf('delete'))}
        run={remove}
      >
        <p>The schedule {name} is deleted. Its jobs are kept.</p>
      </Action>
    </>
  );
}

function timeSettings({ cron, timeZone, overlap, catchUp }: Times): FormSetting[] {
  return [
    {
      flag: 'cron',
      title: 'Cron expression',
      value: cron,
      isRequired: true,
      hint: 'Minute, hour, day, month, weekday; or @daily.',
    },
    { flag: 'time-zone', title: 'Time zone', value: timeZone, isRequired: true, hint: 'For example Europe/Stockholm.' },
    {
      flag: 'overlap',
      title: 'Overlap',
      value: overlap,
      choices: Object.keys(OVERLAP_TEXTS),
      hint: 'What to do if the previous job has not ended.',
    },
    {
      flag: 'catch-up',
      title: 'Catch up',
      value: catchUp,
      isRequired: true,
      hint: 'How late a missed firing may still run.',
    },
  ];
}

function settingsOf(schedule: ScheduleView): FormSetting[] {
  const value = JSON.stringify(schedule.spec, null, 2);
  const hint = 'If you change the job, it runs with the rights of your token.';
  return [
    ...timeSettings(schedule),
    { flag: 'file', title: 'Job in JSON', value, hint, kind: 'long', isRequired: true, isOperand: true },
  ];
}

function changeOf({ cron, overlap, 'time-zone': timeZone, 'catch-up': catchUp }: GivenSettings): ScheduleChange {
  return defined({ cron, timeZone, overlap: overlap as Times['overlap'] | undefined, catchUp });
}

function fileFlag(file: string | undefined): string[] {
  return file === undefined ? [] : ['--file', '-'];
}

/** Parses a job spec. Checking its fields is left to the node. */
function specOf(text: string): JobSpec {
  if (!text.startsWith('{')) throw new Error('The job must be a JSON object, such as {"command": ["make"]}.');
  return JSON.parse(text) as JobSpec;
}
