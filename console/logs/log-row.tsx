import type { ComponentChildren, VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { LogLine, LogSection } from '../../src/api/views/log-view.ts';
import { formatShortDuration } from '../../src/api/wording/format.ts';
import { type StyledSpan, spansOf } from './ansi.ts';
import { splitAtLinks } from './links.ts';

const MARKS_MAX = 16;
const CLOCK = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });

interface LogRowProps {
  readonly line: number;
  /** The content of the line, or undefined while it is being read. */
  readonly content: LogLine | undefined;
  /** The section that begins in this line. */
  readonly section: LogSection | undefined;
  readonly isFolded: boolean;
  readonly isSelected: boolean;
  readonly isError: boolean;
  readonly hasTime: boolean;
  readonly searched: string;
  readonly onFold: (section: LogSection) => void;
  readonly onLink: (line: number) => void;
}

export function LogRow(props: LogRowProps): VNode {
  const { line, content, section, isFolded, isSelected, isError, hasTime, searched, onFold, onLink } = props;
  const at = section?.startedAt ?? content?.at;
  const source = section?.title ?? content?.text.replace(/^::endgroup::/, '') ?? '';
  const isTitle = section !== undefined;
  const text = useMemo(() => {
    const draw = (span: StyledSpan): VNode => <span class={span.classes}>{withMarks(span.text, searched)}</span>;
    // URLs in a title are not linked, because a title is a button, which cannot contain links.
    if (isTitle) return spansOf(source).map(draw);
    return splitAtLinks(spansOf(source, content?.style), content).map(({ href, spans }) =>
      href === undefined ? (
        spans.map(draw)
      ) : (
        <a href={href} target="_blank" rel="noopener noreferrer">
          {spans.map(draw)}
        </a>
      ),
    );
  }, [source, content?.style, content?.isCut, isTitle, searched]);
  const link = (event: MouseEvent): void => {
    if (event.metaKey || event.ctrlKey || event.shiftKey) return;
    event.preventDefault();
    onLink(line);
  };
  const classes = ['log-row', section && 'log-title', isError && 'bad', isSelected && 'log-selected'];
  return (
    <div class={classes.filter(Boolean).join(' ')} data-line={line} aria-busy={at === undefined}>
      <a href={`#L${line}`} tabIndex={-1} onClick={link} aria-current={isSelected ? 'location' : undefined}>
        {line}
      </a>
      {hasTime && at !== undefined && (
        <time dateTime={at} title={at}>
          {CLOCK.format(new Date(at))}
        </time>
      )}
      {section === undefined ? (
        <span>{text}</span>
      ) : (
        <button type="button" aria-expanded={!isFolded} onClick={() => onFold(section)}>
          <span>{text}</span>
          {section.durationMs !== null && <small>{formatShortDuration(section.durationMs)}</small>}
        </button>
      )}
    </div>
  );
}

function withMarks(text: string, searched: string): ComponentChildren {
  if (searched === '') return text;
  const pattern = new RegExp(`(${searched.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')})`, 'i');
  const parts = text.split(pattern);
  const marked = parts.slice(0, 2 * MARKS_MAX).map((part, i) => (i % 2 === 0 ? part : <mark>{part}</mark>));
  return [...marked, parts.slice(2 * MARKS_MAX).join('')];
}
