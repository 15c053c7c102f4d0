import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { inWords } from '../../src/api/wording/format.ts';
import { navigate, pathWith, useLocation } from '../routing/location.ts';

export interface Filter {
  /** The name of the filter's parameter in the address. */
  readonly name: string;
  readonly title: string;
  /** The values to choose from. Without them, the filter accepts any text. */
  readonly choices?: readonly string[];
}

interface FiltersProps {
  readonly filters: readonly Filter[];
  /** Further filters, which are shown on request and while they are set. */
  readonly further?: readonly Filter[];
}

/**
 * Shows the filters of a list. They are kept in the address, where the page reads them. The key `/` moves to the first
 * text field.
 */
export function Filters({ filters, further = [] }: FiltersProps): VNode {
  const { searchParams } = useLocation();
  const [isExpanded, setExpanded] = useState(false);
  const added = further.filter(({ name }) => isExpanded || searchParams.has(name));
  const set = (name: string, value: string): void => navigate(pathWith({ [name]: value.trim(), after: null }));
  return (
    <div class="filters" role="search" aria-label="Filters">
      {[...filters, ...added].map(({ name, title, choices }) => {
        const value = searchParams.get(name) ?? '';
        return choices === undefined ? (
          <input
            key={`${name}=${value}`}
            type="search"
            aria-label={title}
            placeholder={title}
            defaultValue={value}
            onChange={({ currentTarget }) => set(name, currentTarget.value)}
          />
        ) : (
          <select aria-label={title} value={value} onChange={({ currentTarget }) => set(name, currentTarget.value)}>
            <option value="">{title}: any</option>
            {[...new Set([...choices, value])].filter(Boolean).map((choice) => (
              <option value={choice}>{inWords(choice)}</option>
            ))}
          </select>
        );
      })}
      {further.length > 0 && (
        <button type="button" class="quiet" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'Fewer filters' : 'More filters'}
        </button>
      )}
    </div>
  );
}
