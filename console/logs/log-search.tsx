import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogMatchesView } from '../../src/api/views/log-view.ts';
import { formatNumber, formatQuantity } from '../../src/api/wording/format.ts';
import { client } from '../api/client.ts';

const TYPING_PAUSE_MS = 250;
/** The longest search text that the API accepts. */
const TEXT_MAX = 256;

interface LogSearchProps {
  readonly job: string;
  readonly attempt: number;
  /** The selected line, from which the search for the next or previous match starts. */
  readonly selected: number | null;
  readonly onText: (text: string) => void;
  readonly onMatch: (line: number) => void;
  readonly onError: (error: unknown) => void;
}

/**
 * Shows the search field of a log, and counts the first matches. Each step to another match is a search of its own, so
 * the steps also reach matches that were not counted.
 */
export function LogSearch({ job, attempt, selected, onText, onMatch, onError }: LogSearchProps): VNode {
  const [text, setText] = useState('');
  const [found, setFound] = useState<LogMatchesView | null>(null);
  const running = useRef<AbortController>(null);

  const search = async (find: (signal: AbortSignal) => Promise<number | undefined>): Promise<void> => {
    running.current?.abort();
    const { signal } = (running.current = new AbortController());
    try {
      const line = await find(signal);
      if (signal.aborted) return;
      onError(null);
      onText(text);
      if (line !== undefined) onMatch(line);
    } catch (error) {
      if (!signal.aborted) onError(error);
    }
  };
  const count = async (signal: AbortSignal): Promise<number | undefined> => {
    const matches = await client.jobs.searchLog(job, { attempt, text }, { signal });
    if (!signal.aborted) setFound(matches);
    return matches.lines[0];
  };
  const step = (direction: 'forward' | 'backward'): void => {
    if (text === '') return;
    const query = { attempt, text, direction, limit: 1 };
    const from = selected === null ? 0 : selected + (direction === 'forward' ? 1 : -1);
    void search(async (signal) => {
      if (found === null) return await count(signal);
      if (!found.isComplete) await count(signal);
      const near = from === 0 ? null : await client.jobs.searchLog(job, { ...query, from }, { signal });
      return near?.lines[0] ?? (await client.jobs.searchLog(job, query, { signal })).lines[0];
    });
  };

  useEffect(() => {
    running.current = null;
    if (text === '') onText('');
    const timer = setTimeout(() => text !== '' && running.current === null && void search(count), TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      running.current?.abort();
    };
  }, [text]);

  return (
    <div class="log-search" role="search" aria-label="Log">
      <input
        type="search"
        aria-label="Search the log"
        placeholder="Search the log"
        maxLength={TEXT_MAX}
        value={text}
        onInput={({ currentTarget }) => {
          setText(currentTarget.value);
          setFound(null);
        }}
        onKeyDown={({ key, shiftKey }) => key === 'Enter' && step(shiftKey ? 'backward' : 'forward')}
      />
      <span class="muted nowrap" role="status">
        {text !== '' && (found === null ? 'Searching…' : summaryOf(found, selected))}
      </span>
      {text !== '' && (
        <>
          <button type="button" class="quiet" onClick={() => step('backward')}>
            Previous
          </button>
          <button type="button" class="quiet" onClick={() => step('forward')}>
            Next
          </button>
        </>
      )}
    </div>
  );
}

function summaryOf({ lines, next }: LogMatchesView, selected: number | null): string {
  const position = lines.indexOf(selected ?? 0) + 1;
  const total = `${formatNumber(lines.length)}${next === null ? '' : '+'}`;
  if (position > 0) return `${formatNumber(position)} of ${total}`;
  return next === null ? formatQuantity(lines.length, 'match', 'matches') : `${total} matches`;
}
