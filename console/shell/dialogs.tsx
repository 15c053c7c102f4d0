import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useQuery } from '../api/use-query.ts';
import { knownProjects } from '../api/user.ts';
import { pathTo } from '../routing/location.ts';
import type { Link } from './find-links.ts';
import { AREA_KEYS, areKeysOn, toggleKeys } from './keys.ts';
import type { Area } from './pages.ts';

const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/;
/** The nouns for the objects that a UUID may belong to, by the path of their area. */
const NOUNS = { jobs: 'job', pipelines: 'pipeline', tests: 'test run', builds: 'build', groups: 'group' };

interface DialogProps {
  readonly areas: readonly Area[];
  readonly onClose: () => void;
}

/** Finds a page by its title, an object by its id or name, and jobs by their project or name. */
export function JumpDialog({ areas, onClose }: DialogProps): VNode {
  const [text, setText] = useState('');
  const { value: projects = [] } = useQuery([], knownProjects);
  const { value: found, error } = useQuery([text], async (signal) =>
    text === '' || UUID.test(text.toLowerCase()) ? [] : (await import('./find-links.ts')).findLinks(text, signal),
  );
  const choices = choicesFor(text, areas, projects, error ? [] : found);
  // The user may press Enter before the first choice has arrived, so the text at that moment is remembered.
  const [entered, setEntered] = useState<string>();
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (entered === text) list.current?.querySelector('a')?.click();
  }, [entered, choices.length > 0]);
  return (
    <Dialog title="Go to" onClose={onClose}>
      <div class="stack jump" onKeyDown={moveInChoices}>
        <input
          aria-label="Page, id or name"
          placeholder="Page, id or name"
          onInput={({ currentTarget }) => setText(currentTarget.value.trim())}
          onKeyDown={({ key }) => setEntered(key === 'Enter' ? text : undefined)}
        />
        <div ref={list}>
          {choices.map(([title, href]) => (
            <a key={title + href} href={href} onClick={({ currentTarget }) => currentTarget.closest('dialog')?.close()}>
              {title}
            </a>
          ))}
        </div>
        {found === undefined && text !== '' && (
          <small role="status">{error ? 'The search for ids and names failed.' : 'Searching…'}</small>
        )}
      </div>
    </Dialog>
  );
}

function choicesFor(
  text: string,
  areas: readonly Area[],
  projects: readonly string[],
  found: readonly Link[] | undefined,
): readonly Link[] {
  const has = (wanted: string): boolean => areas.some(({ path }) => path === wanted);
  const [id] = UUID.exec(text.toLowerCase()) ?? [];
  if (id !== undefined) {
    return Object.entries(NOUNS).flatMap(([path, noun]) =>
      has(path) ? [[`The ${noun} with this id`, pathTo([path, id])] as const] : [],
    );
  }
  const pages = areas
    .filter(({ title }) => title.toLowerCase().includes(text.toLowerCase()))
    .map(({ title, path }) => [title, pathTo([path])] as const);
  const ofProjects = projects
    .filter((project) => project.includes(text))
    .map((project) => [`Jobs of the project ${project}`, pathTo(['jobs'], { project })] as const);
  if (text === '' || !has('jobs')) return [...pages, ...(found ?? [])];
  const search: Link = [`Search jobs for "${text}"`, pathTo(['jobs'], { search: text })];
  return [...pages, ...ofProjects, ...(found === undefined ? [] : [...found, search])];
}

function moveInChoices(event: KeyboardEvent): void {
  const stops = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>('input, a')];
  const current = stops.indexOf(event.target as HTMLElement);
  if (event.key === 'ArrowDown') stops[current + 1]?.focus();
  else if (event.key === 'ArrowUp') stops[current - 1]?.focus();
  else return;
  event.preventDefault();
}

export function KeysDialog({ areas, onClose }: DialogProps): VNode {
  const keys = [
    ['/', 'Search on this page'],
    ['Ctrl K', 'Go to a page or an id'],
    ['j', 'Next row'],
    ['k', 'Previous row'],
    ['?', 'This list'],
    ...areas.flatMap(({ path, title }) => (path in AREA_KEYS ? [[`g ${AREA_KEYS[path]}`, title]] : [])),
  ];
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl class="keys">
        {keys.map(([key = '', meaning]) => (
          <div key={key}>
            <dt>
              {key.split(' ').map((one) => (
                <kbd>{one}</kbd>
              ))}
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <label class="row">
        <input type="checkbox" defaultChecked={areKeysOn()} onChange={toggleKeys} />
        Use shortcuts that are single keys
      </label>
    </Dialog>
  );
}

interface FrameProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

function Dialog({ title, onClose, children }: FrameProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="shell-dialog" aria-label={title} onClose={onClose}>
      <div class="stack">
        <h2>{title}</h2>
        {children}
        <div class="actions">
          <button type="button" onClick={() => dialog.current?.close()}>
            Close
          </button>
        </div>
      </div>
    </dialog>
  );
}
