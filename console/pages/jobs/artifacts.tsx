import type { VNode } from 'preact';
import { attemptOutputs } from '../../../src/api/views/attempt-outputs.ts';
import type { AttemptView, JobView, OutputItem } from '../../../src/api/views/views.ts';
import { formatSize } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { useLocation } from '../../routing/location.ts';
import { Command, commandLine } from '../../ui/command.tsx';
import { Empty } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { type Column, Pager, Table } from '../../ui/table.tsx';

const PAGE_SIZE = 100;

/** @param attempt its number; default: the latest */
export function Artifacts({ job, attempt }: { readonly job: JobView; readonly attempt: number | undefined }): VNode {
  const shown = job.attempts.findLast((one) => attempt === undefined || one.attempt === attempt);
  if (shown?.outputs) return <Files id={job.id} attempt={shown} />;
  const found = attemptOutputs(job, shown?.attempt);
  if (found.state === 'notKept') {
    return (
      <Empty title="The artifacts were not kept">
        <p>{found.rejection.message}</p>
      </Empty>
    );
  }
  return (
    <Empty title={job.finalAt === null ? 'No artifacts yet' : 'No artifacts'}>
      <p>When a job ends, the cluster keeps the files that it names as its outputs:</p>
      <Command text="quorate run --output 'reports/*.xml' -- make test" />
    </Empty>
  );
}

function Files({ id, attempt: { attempt } }: { readonly id: string; readonly attempt: AttemptView }): VNode {
  const cursor = useLocation().searchParams.get('after');
  const query = useQuery(['outputs', id, attempt, cursor], (signal) =>
    client.jobs.outputs(id, { attempt, limit: PAGE_SIZE, ...(cursor !== null && { cursor }) }, { signal }),
  );
  const root = `/v1/jobs/${id}/outputs`;
  const nameOf = ({ kind, path, target }: OutputItem): VNode | string => {
    if (kind !== 'file') return kind === 'directory' ? `${path}/` : `${path} → ${target}`;
    const segments = path.split('/');
    return (
      <a href={`${root}/${segments.map(encodeURIComponent).join('/')}?attempt=${attempt}`} download={segments.at(-1)}>
        {path}
      </a>
    );
  };
  const columns: readonly Column<OutputItem>[] = [
    { title: 'Path', kind: 'main', cell: nameOf },
    { title: 'Size', kind: 'number', cell: ({ size }) => size !== undefined && formatSize(size) },
  ];
  return (
    <Loaded query={query}>
      {({ items, bytes, nextCursor }) => (
        <>
          <Table label="Artifacts" rows={items} keyOf={({ path }) => path} columns={columns} />
          <Pager next={nextCursor} />
          <div class="row">
            <a class="button" href={`${root}?format=tar&attempt=${attempt}`} download={`${id}.tar`}>
              Download all ({formatSize(bytes)})
            </a>
            <Command text={commandLine(['get', id, '--attempt', `${attempt}`, '-o', 'outputs'])} />
          </div>
        </>
      )}
    </Loaded>
  );
}
