import type { VNode } from 'preact';
import { Command, commandLine } from '../../ui/command.tsx';
import { Empty } from '../../ui/page.tsx';
import { Table } from '../../ui/table.tsx';
import type { RunProps } from './verdicts.tsx';

export function Reports({ run }: RunProps): VNode {
  if (run.reports.length === 0) {
    return (
      <Empty title={run.state === 'running' ? 'Reports are written when the run ends.' : 'This run has no reports.'} />
    );
  }
  return (
    <>
      <Table
        label="Reports"
        rows={run.reports}
        keyOf={(path) => path}
        columns={[{ title: 'Download', kind: 'main', cell: (path) => <FileLink run={run} path={path} name={path} /> }]}
      />
      <Command text={commandLine(['tests', 'show', run.id, '--download', 'reports'])} />
    </>
  );
}

/** Tests write these files, so they are only downloaded, and a path cannot lead to another part of the API. */
export function FileLink({ run, path, name }: RunProps & { readonly path: string; readonly name: string }): VNode {
  const parts = path.toWellFormed().split('/');
  if (parts.includes('..')) return <span>{name}</span>;
  return (
    <a href={`/v1/test-runs/${run.id}/files/${parts.map(encodeURIComponent).join('/')}`} download={parts.at(-1)}>
      {name}
    </a>
  );
}
