import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { LogOutlineView, LogSection } from '../../src/api/views/log-view.ts';
import { formatQuantity, formatSize } from '../../src/api/wording/format.ts';
import { client } from '../api/client.ts';
import { pathWith } from '../routing/location.ts';
import { Problem } from '../ui/problem.tsx';
import { Folds } from './folds.ts';
import { LineCache } from './line-cache.ts';
import { LogRow } from './log-row.tsx';
import { LogSearch } from './log-search.tsx';
import { VirtualRows } from './virtual-rows.tsx';

const WRAP = 'quorate.wrap';

interface LogPanelProps {
  readonly job: string;
  readonly outline: LogOutlineView;
  readonly hasFailed: boolean;
}

/** Shows a log. Opens at the line in the address, else at the first error of a failed attempt, else at the end. */
export function LogPanel({ job, outline, hasFailed }: LogPanelProps): VNode {
  const { attempt, lineCount, sections, isComplete } = outline;
  const errorLine = hasFailed ? outline.firstError : null;
  const [selected, setSelected] = useState<number | null>(null);
  const [jump, setJump] = useState<{ readonly line: number } | null>(null);
  const [isFollowing, setFollowing] = useState(true);
  const [hasTimes, setTimes] = useState(false);
  const [isWrapped, setWrapped] = useState(() => localStorage.getItem(WRAP) === 'true');
  const [searched, setSearched] = useState('');
  const [searchError, setSearchError] = useState<unknown>(null);
  const { folds, isFolded, toggle, reveal } = useFolds(outline);
  const cache = useLineCache(job, attempt);
  const titles = useMemo(() => new Map(sections.map((section) => [section.firstLine, section])), [sections]);
  const target = useMemo(() => jump && { row: folds.rowOf(jump.line) }, [jump]);

  const goTo = (line: number | null): void => {
    if (line === null) return;
    reveal(line);
    setFollowing(false);
    setSelected(line);
    setJump({ line });
  };
  useLayoutEffect(() => goTo(lineInAddress() ?? errorLine), []);
  useEffect(() => {
    const update = (): void => goTo(lineInAddress());
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  });
  /** Puts a line into the address without scrolling. The link names its attempt, because a retry has other lines. */
  const link = (line: number): void => {
    history.replaceState(null, '', `${pathWith({ attempt })}#L${line}`);
    setSelected(line);
    setFollowing(false);
  };
  const fold = (section: LogSection): void => {
    setFollowing(false);
    toggle(section);
  };
  const toggleWrap = (): void => {
    setWrapped(!isWrapped);
    localStorage.setItem(WRAP, String(!isWrapped));
  };

  const drawRows = (rows: readonly number[]): VNode[] => {
    const lines = rows.map((row) => folds.lineAt(row));
    cache.want(
      lines.filter((line) => !titles.has(line)),
      outline,
    );
    return lines.map((line) => {
      const section = titles.get(line);
      return (
        <LogRow
          key={line}
          line={line}
          content={cache.get(line)}
          section={section}
          isFolded={section !== undefined && isFolded(section)}
          isSelected={line === selected}
          isError={line === errorLine}
          hasTime={hasTimes}
          searched={searched}
          onFold={fold}
          onLink={link}
        />
      );
    });
  };

  const error = searchError ?? cache.error;
  return (
    <>
      {error !== null && <Problem error={error} />}
      {outline.truncated.length > 0 && (
        <p class="notice warn">
          The end of {outline.truncated.join(' and ')} is missing: the job wrote more than is kept.
        </p>
      )}
      <div class="log" style={{ '--digits': String(Math.max(3, String(lineCount).length)) }}>
        <div class="log-tools row">
          <LogSearch
            job={job}
            attempt={attempt}
            selected={selected}
            onText={setSearched}
            onMatch={goTo}
            onError={setSearchError}
          />
          <div class="actions">
            <span class="muted optional">
              {formatQuantity(lineCount, 'line')}, {formatSize(outline.bytes)}
            </span>
            {errorLine !== null && (
              <button type="button" class="quiet" onClick={() => goTo(errorLine)}>
                First error
              </button>
            )}
            {!isComplete && (
              <button type="button" class="quiet" aria-pressed={isFollowing} onClick={() => setFollowing(!isFollowing)}>
                Follow
              </button>
            )}
            <button type="button" class="quiet" aria-pressed={hasTimes} onClick={() => setTimes(!hasTimes)}>
              Timestamps
            </button>
            <button type="button" class="quiet" aria-pressed={isWrapped} onClick={toggleWrap}>
              Wrap
            </button>
            <a href={`/v1/jobs/${job}/logs?attempt=${attempt}`} download={`${job}-${attempt}.log`}>
              Download
            </a>
          </div>
        </div>
        <VirtualRows
          label="Log"
          count={folds.rowCount}
          target={target}
          isWrapped={isWrapped}
          staysAtEnd={isFollowing}
          onScroll={(where) => setFollowing(where === 'end' && !isComplete)}
        >
          {drawRows}
        </VirtualRows>
      </div>
    </>
  );
}

function lineInAddress(): number | null {
  const [, digits] = /^#L([1-9]\d{0,14})$/.exec(location.hash) ?? [];
  return digits === undefined ? null : Number(digits);
}

function useLineCache(job: string, attempt: number): LineCache {
  const [, redraw] = useState({});
  const [cache] = useState(
    () =>
      new LineCache({ read: (range) => client.jobs.logLines(job, { attempt, ...range }), onChange: () => redraw({}) }),
  );
  useEffect(() => () => cache.want([]), []);
  return cache;
}

interface Folding {
  readonly folds: Folds;
  readonly isFolded: (section: LogSection) => boolean;
  readonly toggle: (section: LogSection) => void;
  /** Unfolds the sections around a line. */
  readonly reveal: (line: number) => void;
}

/**
 * Tracks which sections are folded. A section that asks to be collapsed stays open until it has ended, so that its
 * progress or its failure is visible.
 */
function useFolds({ sections, lineCount }: LogOutlineView): Folding {
  const [choices, setChoices] = useState<Readonly<Record<number, boolean>>>({});
  const isFolded = ({ firstLine, lastLine, isCollapsed }: LogSection): boolean =>
    choices[firstLine] ?? (isCollapsed && lastLine !== null);
  return {
    folds: useMemo(() => new Folds(lineCount, sections.filter(isFolded)), [lineCount, sections, choices]),
    isFolded,
    toggle: (section) => setChoices({ ...choices, [section.firstLine]: !isFolded(section) }),
    reveal: (line) => {
      const around = sections.filter(({ firstLine, lastLine }) => firstLine < line && line <= (lastLine ?? line));
      setChoices((before) => ({ ...before, ...Object.fromEntries(around.map(({ firstLine }) => [firstLine, false])) }));
    },
  };
}
