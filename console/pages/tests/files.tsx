import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { Command, commandLine } from '../../ui/command.tsx';
import { Empty } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Table } from '../../ui/table.tsx';
import type { RunProps } from './verdicts.tsx';

type FileProps = RunProps & { readonly path: string; readonly name: string };

const SHOWN_LENGTH = 256 * 1024;
const LOG_FILE = /^(?!.*\.\.\/).*\.(?:txt|log)$/s;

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

/** Shows a file of a test as a download. A log, such as that of a device, can also be read in place. */
export function Attachment(file: FileProps): VNode {
  const [isOpen, setOpen] = useState(false);
  if (!LOG_FILE.test(file.path)) return <FileLink {...file} />;
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{file.name}</summary>
      {isOpen && <EndOfLog {...file} />}
      <FileLink {...file} name={`Download all of ${file.name}`} />
    </details>
  );
}

function EndOfLog({ run, path }: FileProps): VNode {
  const log = useQuery([run.id, path], async (signal) => {
    const decoder = new TextDecoder();
    let text = '';
    for await (const chunk of await client.testRuns.file(run.id, path, { signal }))
      text = (text + decoder.decode(chunk, { stream: true })).slice(-SHOWN_LENGTH);
    return text;
  });
  return (
    <Loaded query={log}>
      {(text) => (
        <pre tabIndex={0} ref={scrollToEnd}>
          {text}
        </pre>
      )}
    </Loaded>
  );
}

function scrollToEnd(element: HTMLElement | null): void {
  element?.scrollTo(0, element.scrollHeight);
}

/**
 * Links to a file of a run. Tests write these files, so they are not trusted: the link always downloads, and a path
 * with `..` gets no link, because it could lead to another part of the API.
 */
function FileLink({ run, path, name }: FileProps): VNode {
  const parts = path.toWellFormed().split('/');
  if (parts.includes('..')) return <span>{name}</span>;
  return (
    <a href={`/v1/test-runs/${run.id}/files/${parts.map(encodeURIComponent).join('/')}`} download={parts.at(-1)}>
      {name}
    </a>
  );
}
