import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TestCaseView } from '../../../src/api/views/generated-layer-types.ts';
import { formatShortDuration, formatQuantity } from '../../../src/api/wording/format.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { pathTo } from '../../routing/location.ts';
import { State } from '../../ui/state.tsx';
import { qualifiedName, withoutTerminalCodes } from './cases.ts';
import { Attachment } from './files.tsx';
import type { RunProps } from './verdicts.tsx';

interface CaseProps extends RunProps {
  readonly one: TestCaseView;
}

export function CaseLink({ run, one }: CaseProps): VNode {
  const name = qualifiedName(one);
  // The API cannot find a case by a name that is longer than this limit, so there is no link.
  if (name.length > LIMITS.testRunTextLength) return <>{name}</>;
  return (
    <a href={pathTo(['tests', run.id], { case: name })} title={name}>
      {one.name} <span class="muted">{one.suite}</span>
    </a>
  );
}

/** Shows a case with the message and the output of each attempt. The first attempt that failed is open. */
export function CaseAttempts({ run, one, title }: CaseProps & { readonly title: ComponentChildren }): VNode {
  const { verdict, pool, attempts, omittedAttempts } = one;
  const open = Math.max(
    0,
    attempts.findIndex(({ status }) => status === 'failed'),
  );
  return (
    <article class="panel section test-case">
      <div class="row">
        <State state={verdict} />
        <h2>{title}</h2>
        {pool !== '' && <span class="tag">{pool}</span>}
      </div>
      {attempts.map((attempt, at) => (
        <Attempt key={at} run={run} attempt={attempt} number={at + 1} startsOpen={at === open} />
      ))}
      {attempts.length === 0 && <p class="muted">No attempt of this case has ended.</p>}
      {omittedAttempts !== undefined && (
        <p class="muted">Not recorded: {formatQuantity(omittedAttempts, 'further attempt')}.</p>
      )}
    </article>
  );
}

interface AttemptProps extends RunProps {
  readonly attempt: TestCaseView['attempts'][number];
  readonly number: number;
  readonly startsOpen: boolean;
}

function Attempt({ run, attempt, number, startsOpen }: AttemptProps): VNode {
  const { status, ms, machine, message = '', output = '', attachments = [] } = attempt;
  const [isOpen, setOpen] = useState(startsOpen);
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        Attempt {number} <State state={status} />{' '}
        <span class="muted">
          after {formatShortDuration(ms)}
          {machine !== undefined && ` on ${machine}`}
        </span>
      </summary>
      {isOpen && (
        <div class="section">
          {message !== '' && <Text text={message} tone={status === 'failed' ? 'notice bad' : undefined} />}
          {output !== '' && <Text text={output} />}
          {message + output === '' && <p class="muted">It recorded no output.</p>}
          {attachments.map(({ name, path }) =>
            run.state === 'running' ? <span>{name}</span> : <Attachment run={run} path={path} name={name} />,
          )}
        </div>
      )}
    </details>
  );
}

function Text({ text, tone }: { readonly text: string; readonly tone?: string | undefined }): VNode {
  return (
    <pre class={tone} tabIndex={0}>
      {withoutTerminalCodes(text).trimEnd()}
    </pre>
  );
}
