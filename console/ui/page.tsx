import type { ComponentChildren, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { pathWith, useLocation } from '../routing/location.ts';

interface PageProps {
  readonly title: string;
  /** The pages above this one, as text and address. */
  readonly trail?: readonly (readonly [string, string])[];
  /** The content beside the title. */
  readonly status?: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Page({ title, trail = [], status, actions, children }: PageProps): VNode {
  useEffect(() => {
    document.title = `${title} · Quorate`;
  }, [title]);
  return (
    <>
      <header class="page-header">
        {trail.length > 0 && (
          <nav class="trail" aria-label="Breadcrumb">
            {trail.map(([text, href]) => (
              <a href={href}>{text}</a>
            ))}
          </nav>
        )}
        <h1>{title}</h1>
        {status}
        <div class="actions">{actions}</div>
      </header>
      {children}
    </>
  );
}

interface SectionProps {
  readonly title: string;
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Section({ title, actions, children }: SectionProps): VNode {
  return (
    <section class="section">
      <header>
        <h2>{title}</h2>
        <div class="actions">{actions}</div>
      </header>
      {children}
    </section>
  );
}

/** Shows names with their values, in a row that wraps. Names without a value are left out. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }): VNode {
  const shown = Object.entries(facts).filter(([, value]) => (value ?? false) !== false);
  return (
    <dl class="facts">
      {shown.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export interface Tab {
  /** The value of `?tab=`. The first tab needs none. */
  readonly id: string;
  readonly title: string;
  readonly content: () => ComponentChildren;
}

export function Tabs({ tabs }: { readonly tabs: readonly (Tab | false)[] }): VNode {
  const offered = tabs.filter((tab) => tab !== false);
  const wanted = useLocation().searchParams.get('tab');
  const current = offered.find(({ id }) => id === wanted) ?? offered[0];
  return (
    <>
      <nav class="tabs" aria-label="Views">
        {offered.map((tab) => (
          <a
            key={tab.id}
            href={pathWith({ tab: tab.id, after: null })}
            aria-current={tab === current ? 'page' : undefined}
          >
            {tab.title}
          </a>
        ))}
      </nav>
      <div key={current?.id} class="stack">
        {current?.content()}
      </div>
    </>
  );
}

/** Shows the placeholder for an empty list, which says what would be there and how to get it. */
export function Empty({ title, children }: { readonly title: string; readonly children?: ComponentChildren }): VNode {
  return (
    <div class="empty">
      <p class="strong">{title}</p>
      {children}
    </div>
  );
}

/** Shows a share of a whole as a bar, and the same in words. */
export function Meter({
  used,
  total,
  text,
}: {
  readonly used: number;
  readonly total: number;
  readonly text: string;
}): VNode {
  return (
    <span class="meter">
      <span class="meter-track" aria-hidden="true">
        <span style={{ width: `${total > 0 ? Math.min(100, (100 * used) / total) : 0}%` }} />
      </span>
      {text}
    </span>
  );
}
