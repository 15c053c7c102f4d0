import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { logOut } from '../api/login.ts';
import { currentUser } from '../api/user.ts';
import { pathTo } from '../routing/location.ts';
import { manualPath } from '../routing/manual-path.ts';
import { Brand } from '../ui/brand.tsx';
import type { Area } from './pages.ts';
import { ThemeChoice } from './theme.tsx';

interface SidebarProps {
  readonly areas: readonly Area[];
  readonly current: Area | undefined;
  readonly onOpen: (dialog: 'jump' | 'keys') => void;
}

/** Shows the navigation. On narrow screens it is a bar at the top, with a button that shows the rest. */
export function Sidebar({ areas, current, onOpen }: SidebarProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const { id, name } = currentUser();
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <div class="sidebar-top">
        <Brand />
        <button type="button" class="sidebar-jump" onClick={() => onOpen('jump')}>
          Go to…<kbd aria-hidden="true">Ctrl K</kbd>
        </button>
        <button type="button" class="sidebar-menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Menu
        </button>
      </div>
      <nav aria-label="Main">
        {[...Map.groupBy(areas, ({ heading }) => heading)].map(([heading, ofHeading]) => (
          <div key={heading}>
            <small>{heading}</small>
            {ofHeading.map((area) => (
              <a
                key={area.path}
                href={pathTo([area.path])}
                aria-current={area === current ? 'page' : undefined}
                onClick={() => setOpen(false)}
              >
                {area.title}
              </a>
            ))}
          </div>
        ))}
        <div>
          <small>Help</small>
          <a href={manualPath()}>Manual</a>
        </div>
      </nav>
      <div class="sidebar-foot">
        <div>
          <span class={id === null ? 'muted' : 'strong'} title={name}>
            {id === null ? 'Local, without login' : name}
          </span>
          {id !== null && (
            <button type="button" class="quiet" onClick={() => void logOut()}>
              Log out
            </button>
          )}
        </div>
        <div>
          <ThemeChoice />
          <button type="button" class="quiet optional" onClick={() => onOpen('keys')}>
            Keys
          </button>
        </div>
      </div>
    </header>
  );
}
