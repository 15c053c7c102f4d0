import type { VNode } from 'preact';
import type { PipelineJobView, PipelineView } from '../../../src/api/views/generated-layer-types.ts';
import { describeOutdated } from '../../../src/api/wording/describe-repository-event.ts';
import { client } from '../../api/client.ts';
import { can } from '../../api/user.ts';
import { Action, Field, type FormValues } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { jobCommand } from './job-command.ts';

export function PipelineActions({ pipeline }: { readonly pipeline: PipelineView }): VNode | null {
  const { id, project, status, problem, counts } = pipeline;
  if (!can('jobs:write', project)) return null;
  const isLive = status === 'running' || status === 'manual';
  return (
    <>
      {isLive && problem !== null && (
        <Action
          label="Resume"
          title="Resume pipeline"
          kind="primary"
          command={commandLine(['pipeline', 'resume', id, '--detach'])}
          run={async () => {
            await client.pipelines.resume(id);
          }}
        >
          <p>The pipeline continues with your rights.</p>
        </Action>
      )}
      {counts.failed + counts.canceled > 0 && (
        <Action
          label="Retry failed jobs"
          command={commandLine(['pipeline', 'retry', id, '--detach'])}
          run={async () => {
            await client.pipelines.retry(id);
          }}
        >
          <p>
            All jobs that failed or were cancelled run again, and then the later stages. Manual jobs wait to be played
            again.
          </p>
        </Action>
      )}
      {isLive && (
        <Action
          label="Cancel"
          title="Cancel pipeline"
          kind="danger"
          command={commandLine(['pipeline', 'cancel', id])}
          run={async () => {
            await client.pipelines.cancel(id);
          }}
        >
          <p>Its running jobs are stopped, and no others start.</p>
        </Action>
      )}
    </>
  );
}

export function JobAction({
  pipeline: { id, project },
  job: { name, kind, status, confirmation, environment },
  outdatedBy,
}: {
  readonly outdatedBy: PipelineView | undefined;
  readonly pipeline: PipelineView;
  readonly job: PipelineJobView;
}): VNode | null {
  if (!can('jobs:write', project)) return null;
  // The child of a trigger job is not known before it runs, and may deploy.
  const mayDeploy = Boolean(environment) || kind === 'trigger';
  const outdated = mayDeploy && outdatedBy && <p class="notice warn">Take care: {describeOutdated(outdatedBy)}.</p>;
  if (status === 'failed' || status === 'canceled') {
    return (
      <Action
        key="retry"
        label="Retry"
        title="Retry job"
        kind="quiet"
        command={commandLine(jobCommand('retry', { pipeline: id, name }))}
        run={async () => {
          await client.pipelines.retry(id, { jobs: [name] });
        }}
      >
        {outdated}
        <p>
          <span class="strong">{name}</span> runs again, and then the later stages.
        </p>
      </Action>
    );
  }
  if (status !== 'manual') return null;
  const command = (values: FormValues): string =>
    commandLine(
      jobCommand(
        'play',
        { pipeline: id, name },
        linesOf(values).flatMap((line) => ['--variable', line]),
      ),
    );
  const play = async (values: FormValues): Promise<void> => {
    await client.pipelines.play(id, { job: name, variables: Object.fromEntries(linesOf(values).map(variableOf)) });
  };
  return (
    <Action key="play" label="Play" title="Play job" kind="quiet" command={command} run={play}>
      {outdated}
      {confirmation !== undefined && <p class="notice warn">{confirmation}</p>}
      <p>
        <span class="strong">{name}</span> starts, and the pipeline continues with your rights.
      </p>
      <Field title="Variables" hint="Optional. One NAME=value on each line.">
        <textarea name="variables" rows={3} />
      </Field>
    </Action>
  );
}

function linesOf({ variables = '' }: FormValues): readonly string[] {
  return variables.split(/\r?\n/).filter((line) => line.trim() !== '');
}

function variableOf(line: string): [string, string] {
  const at = line.indexOf('=');
  if (at < 1) throw new Error(`Write the variable "${line}" as NAME=value.`);
  return [line.slice(0, at), line.slice(at + 1)];
}
