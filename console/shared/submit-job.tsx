import type { VNode } from 'preact';
import type { JobSpec } from '../../src/api/fields/job-spec.ts';
import type { JobView } from '../../src/api/views/job-view.ts';
import { fromForm, type JobForm, submitCommand, toForm, withoutTies } from '../../src/api/wording/job-form.ts';
import { errorMessage } from '../../src/base/errors.ts';
import { client } from '../api/client.ts';
import { can, canSomewhere, currentUser, defaultProject } from '../api/user.ts';
import { navigate, pathTo } from '../routing/location.ts';
import { Action, Field, type FormValues } from '../ui/action.tsx';

const ROWS_MAX = 8;
/** Matches about as much text as fits into one row of a text area. */
const ROW = /.{1,70}/g;
const BLANK = toForm({ command: [] });

export function SubmitJob(): VNode | null {
  if (!canSomewhere('jobs:write')) return null;
  return (
    <Action label="Submit job" kind="primary" command={commandOf} run={submit}>
      <Fields spec={{ command: [], ...projectToOffer() }} />
    </Action>
  );
}

export function RunAgain({ job }: { readonly job: JobView }): VNode | null {
  if (!can('jobs:write', job.project)) return null;
  const { reuse } = job.spec;
  return (
    <Action label="Run again" command={commandOf} run={submit}>
      <p>Submits a copy with your changes. It belongs to no group, pipeline, build or parent.</p>
      {job.parent !== null && (
        <p class="notice warn">
          Another job has written this one. The copy runs with your rights, without the limits of that job or its ref.
        </p>
      )}
      <Fields
        spec={{ ...withoutTies(job.spec), project: job.project, ...(reuse && { reuse: { ...reuse, fresh: true } }) }}
      />
    </Action>
  );
}

/** Returns a project to fill in for a user who may not submit to the default project. */
function projectToOffer(): { readonly project?: string } {
  const named = currentUser().grants.flatMap(({ projects }) => projects);
  const project = named.find((name) => !name.endsWith('*') && can('jobs:write', name));
  return project === undefined || can('jobs:write', defaultProject()) ? {} : { project };
}

async function submit(values: FormValues): Promise<void> {
  const { id } = await client.jobs.submit(fromForm({ ...BLANK, ...values }));
  navigate(pathTo(['jobs', id]));
}

function commandOf(values: FormValues): string {
  try {
    return submitCommand(fromForm({ ...BLANK, ...values }));
  } catch (error) {
    return `# ${errorMessage(error)}`;
  }
}

function Fields({ spec }: { readonly spec: JobSpec }): VNode {
  const form = toForm(spec);
  const further = form.more === '' ? [] : Object.keys(JSON.parse(form.more) as object);
  const line = (name: keyof JobForm, placeholder: string): VNode => (
    <input name={name} defaultValue={form[name]} placeholder={placeholder} autocomplete="off" spellcheck={false} />
  );
  const lines = (name: keyof JobForm, placeholder: string): VNode => (
    <textarea
      name={name}
      defaultValue={form[name]}
      placeholder={placeholder}
      rows={Math.min(ROWS_MAX, (form[name].match(ROW)?.length ?? 1) + 1)}
      spellcheck={false}
    />
  );
  return (
    <>
      <Field title="Command" hint="Pipes, variables and several lines are run by sh.">
        {lines('command', 'make test')}
      </Field>
      <div class="field-row">
        <Field title="Name">{line('name', 'optional')}</Field>
        <Field title="Project">{line('project', defaultProject())}</Field>
      </div>
      <div class="field-row">
        <Field title="CPUs">{line('cpu', '1')}</Field>
        <Field title="Memory">{line('memory', 'e.g. 512MiB')}</Field>
        <Field title="Image">{line('image', 'e.g. debian:12')}</Field>
      </div>
      <Field title="Environment">{lines('env', 'NAME=VALUE, one per line')}</Field>
      <details class="more-fields">
        <summary>Everything else{further.length > 0 && `: ${further.join(', ')}`}</summary>
        <Field title="Further fields as JSON">{lines('more', '{"timeout": "10m", "outputs": ["dist"]}')}</Field>
      </details>
    </>
  );
}
