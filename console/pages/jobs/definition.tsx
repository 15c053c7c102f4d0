import type { VNode } from 'preact';
import type { JobDefinitionView } from '../../../src/api/views/generated-layer-types.ts';
import type { JobView } from '../../../src/api/views/job-view.ts';
import { formatCommand } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo } from '../../routing/location.ts';
import { shellScript } from '../../shared/job-table.tsx';
import { Command, commandLine } from '../../ui/command.tsx';
import { Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { WebLink } from '../../ui/web-link.tsx';
import { originOf } from './job-origin.ts';

type Variable = JobDefinitionView['variables'][number];

const SOURCES: Readonly<Record<Variable['source'], string>> = {
  predefined: 'Predefined',
  configuration: 'Configuration',
  project: 'Project',
  pipeline: 'This run',
};

const VARIABLE_COLUMNS: readonly Column<Variable>[] = [
  { title: 'Name', cell: ({ key }) => <code>{key}</code> },
  {
    title: 'Value',
    kind: 'main',
    cell: ({ value }) =>
      value === null ? <span class="tag">private</span> : <code class="job-variable">{value}</code>,
  },
  { title: 'Set by', isOptional: true, cell: ({ source }) => SOURCES[source] },
];

/**
 * Reads the definition of a job. The value is null unless the job belongs to a pipeline whose plan the user may read.
 */
export function useDefinition(job: JobView): Query<JobDefinitionView | null> {
  const origin = originOf(job);
  return useQuery([job.id], async (signal) =>
    origin.kind === 'pipeline' && can('blobs:read', job.project)
      ? await client.pipelines.jobDefinition(origin.pipeline, job.id, { signal })
      : null,
  );
}

interface DefinitionProps {
  readonly job: JobView;
  readonly definition: Query<JobDefinitionView | null>;
}

export function Definition({ job, definition }: DefinitionProps): VNode {
  const origin = originOf(job);
  if (origin.kind === 'submitted') return <Spec job={job} />;
  return (
    <>
      {origin.kind === 'server' ? (
        <p>
          The script and variables of this job are part of its pipeline <WebLink url={origin.url}>at GitLab</WebLink>.
          Its log shows each command that has run.
        </p>
      ) : (
        <Loaded query={definition}>
          {(value) =>
            value === null ? (
              <p class="muted">Its script and variables are shown only to tokens with the scope blobs:read.</p>
            ) : (
              <Written pipeline={origin.pipeline} definition={value} />
            )
          }
        </Loaded>
      )}
      <details class="job-more">
        <summary>Generated spec</summary>
        <div class="stack">
          <Spec job={job} />
        </div>
      </details>
    </>
  );
}

function Spec({ job: { id, spec } }: { readonly job: JobView }): VNode {
  const { command } = spec;
  return (
    <>
      {command.length > 0 && <pre>{shellScript(command) ?? formatCommand(command)}</pre>}
      <pre>{JSON.stringify(spec, null, 2)}</pre>
      <Command text={commandLine(['job', 'show', id, '--json'])} />
    </>
  );
}

function Written({
  pipeline,
  definition,
}: {
  readonly pipeline: string;
  readonly definition: JobDefinitionView;
}): VNode {
  const { kind, preGetSourcesScript, script, afterScript, variables } = definition;
  const own = variables.filter(({ source }) => source !== 'predefined');
  const predefined = variables.filter(({ source }) => source === 'predefined');
  return (
    <>
      {kind === 'trigger' && (
        <p>
          This job has no script. It starts a child pipeline, whose jobs are on the{' '}
          <a href={pathTo(['pipelines', pipeline])}>page of the pipeline</a>.
        </p>
      )}
      <Script title="Before the checkout" commands={preGetSourcesScript} />
      <Script title="Script" commands={script} />
      <Script title="After the script" commands={afterScript} />
      <Section title="Variables">
        <VariableTable label="Variables" variables={own} />
        <p class="muted">The job gets further variables when it starts, such as those of dotenv reports.</p>
      </Section>
      <details class="job-more">
        <summary>Predefined variables</summary>
        <VariableTable label="Predefined variables" variables={predefined} />
      </details>
    </>
  );
}

function Script({ title, commands }: { readonly title: string; readonly commands: readonly string[] }): VNode | null {
  if (commands.length === 0) return null;
  return (
    <Section title={title}>
      <pre>{commands.map((command) => command.trimEnd()).join('\n')}</pre>
    </Section>
  );
}

function VariableTable({
  label,
  variables,
}: {
  readonly label: string;
  readonly variables: readonly Variable[];
}): VNode {
  const rows = variables.toSorted((a, b) => a.key.localeCompare(b.key));
  return <Table label={label} rows={rows} keyOf={({ key }) => key} columns={VARIABLE_COLUMNS} />;
}
