import type { VNode } from 'preact';
import { attemptOutputs } from '../../../src/api/views/attempt-outputs.ts';
import type { JobView, OutputItem } from '../../../src/api/views/views.ts';
import { formatSize } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { useLocation } from '../../routing/location.ts';
import { Command, commandLine } from '../../ui/command.tsx';
import { Empty, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { type Column, Pager, Table } from '../../ui/table.tsx';
import { type ArtifactSet, artifactSets, pathInSet } from './artifact-sets.ts';
import { originOf } from './job-origin.ts';

const PAGE_SIZE = 100;

interface FilesProps {
  readonly job: JobView;
  readonly attempt: number;
}

/** Lists the artifacts of the attempt with the given number, or by default of the latest. */
export function Artifacts({ job, attempt }: { readonly job: JobView; readonly attempt: number | undefined }): VNode {
  const shown = job.attempts.findLast((one) => attempt === undefined || one.attempt === attempt);
  if (shown?.outputs) return <Files job={job} attempt={shown.attempt} />;
  const found = attemptOutputs(job, shown?.attempt);
  if (found.state !== 'notKept') return <NoArtifacts job={job} />;
  return (
    <Empty title="The artifacts were not kept">
      <p>{found.rejection.message}</p>
    </Empty>
  );
}

function NoArtifacts({ job }: { readonly job: JobView }): VNode {
  return (
    <Empty title={job.finalAt === null ? 'No artifacts yet' : 'No artifacts'}>
      {originOf(job).kind === 'submitted' ? (
        <>
          <p>When a job ends, the cluster keeps the files that it names as its outputs:</p>
          <Command text="quorate run --output 'reports/*.xml' -- make test" />
        </>
      ) : (
        <p>
          When a job ends, the cluster keeps the files that match its <code>artifacts:paths</code> and{' '}
          <code>artifacts:reports</code>.
        </p>
      )}
    </Empty>
  );
}

function Files({ job, attempt }: FilesProps): VNode {
  const { id } = job;
  const cursor = useLocation().searchParams.get('after');
  const query = useQuery(['outputs', id, attempt, cursor], (signal) =>
    client.jobs.outputs(id, { attempt, limit: PAGE_SIZE, ...(cursor !== null && { cursor }) }, { signal }),
  );
  return (
    <Loaded query={query}>
      {({ items, bytes, nextCursor }) => {
        const sets = artifactSets(originOf(job).kind, items);
        return (
          <>
            {sets.map((set) =>
              set.folder === '' ? (
                <WholeOutputs key={set.folder} job={job} attempt={attempt} set={set} bytes={bytes} />
              ) : (
                <OutputFolder key={set.folder} job={job} attempt={attempt} set={set} />
              ),
            )}
            {sets.length === 0 && cursor === null && nextCursor === null && <NoArtifacts job={job} />}
            <Pager next={nextCursor} />
          </>
        );
      }}
    </Loaded>
  );
}

interface SetProps extends FilesProps {
  readonly set: ArtifactSet;
}

function WholeOutputs({ job, attempt, set, bytes }: SetProps & { readonly bytes: number }): VNode {
  const { id } = job;
  return (
    <>
      <FileTable job={job} attempt={attempt} set={set} />
      <div class="row">
        <a class="button" href={`${outputsPath(job)}?format=tar&attempt=${attempt}`} download={`${id}.tar`}>
          Download all ({formatSize(bytes)})
        </a>
        <Command text={commandLine(['get', id, '--attempt', `${attempt}`, '-o', 'outputs'])} />
      </div>
    </>
  );
}

function OutputFolder({ job, attempt, set }: SetProps): VNode {
  const { folder, title } = set;
  const query = new URLSearchParams({ format: 'tar', attempt: `${attempt}`, folder });
  const download = (
    <a class="button" href={`${outputsPath(job)}?${query.toString()}`} download aria-label={`Download all: ${title}`}>
      Download all
    </a>
  );
  return (
    <Section title={title} actions={download}>
      <FileTable job={job} attempt={attempt} set={set} />
    </Section>
  );
}

function FileTable({ job, attempt, set }: SetProps): VNode {
  const nameOf = (item: OutputItem): VNode | string => {
    const path = pathInSet(set, item);
    if (item.kind !== 'file') return item.kind === 'directory' ? `${path}/` : `${path} → ${item.target}`;
    const segments = item.path.split('/');
    const href = `${outputsPath(job)}/${segments.map(encodeURIComponent).join('/')}?attempt=${attempt}`;
    return (
      <a href={href} download={segments.at(-1)}>
        {path}
      </a>
    );
  };
  const columns: readonly Column<OutputItem>[] = [
    { title: 'Path', kind: 'main', cell: nameOf },
    { title: 'Size', kind: 'number', cell: ({ size }) => size !== undefined && formatSize(size) },
  ];
  return <Table label={set.title} rows={set.items} keyOf={({ path }) => path} columns={columns} />;
}

function outputsPath({ id }: JobView): string {
  return `/v1/jobs/${id}/outputs`;
}
