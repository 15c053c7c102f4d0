import { globSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import GithubSlugger from 'github-slugger';
import MarkdownIt, { type Token } from 'markdown-it';
import type {
  ManualChapter,
  ManualElement,
  ManualEntry,
  ManualNode,
  ManualSection,
} from '../console/manual/contents.ts';
import { manualPath } from '../console/routing/manual-path.ts';

const ROOT = join(import.meta.dirname, '..');
const SOURCES = ['docs/**/*.md', 'CHANGELOG.md', 'CONTRIBUTING.md'];
const HEADING = /^h\d$/;
const INLINE_TAGS: ReadonlySet<string> = new Set(['a', 'code', 'em', 'strong', 'span']);

export interface ParsedPage extends ManualEntry {
  /** The page without its title. */
  readonly body: readonly ManualNode[];
}

/** Receives the file of an image, relative to the root of the project, and returns its address. */
export type AddImage = (file: string) => string;

/** Parses all pages of the manual, and points their links at the console. */
export function readManual(addImage: AddImage): readonly ParsedPage[] {
  const files = globSync(SOURCES, { cwd: ROOT }).toSorted();
  // With `html`, comments and other HTML become tokens of their own, which are left out.
  const parser = MarkdownIt({ html: true });
  return files.map((file) => {
    const nodes = toNodes(parser.parse(readFileSync(join(ROOT, file), 'utf8'), {}));
    const context = { file, files, addImage, slugger: new GithubSlugger() };
    const [title = '', ...body] = nodes.map((node) => withAddresses(node, context));
    return { path: pathOf(file), title: textOf(title), body };
  });
}

/** Returns the chapters of the index. A page belongs to the first that links to it. */
export function chaptersOf(pages: readonly ParsedPage[]): readonly ManualChapter[] {
  const unlisted = new Map(pages.map(({ path, title }) => [manualPath(path), { path, title }]));
  const chapters = [{ title: 'Start', pages: [] as ManualEntry[] }];
  for (const element of elementsIn(pages.find(({ path }) => path === '')?.body ?? [])) {
    if (element.tag === 'h2') chapters.push({ title: textOf(element), pages: [] });
    const address = element.attributes?.['href'] ?? '';
    const page = unlisted.get(address);
    if (page !== undefined) chapters.at(-1)?.pages.push(page);
    unlisted.delete(address);
  }
  return chapters.filter((chapter) => chapter.pages.length > 0);
}

/** Divides a page into the parts that the search can find. */
export function sectionsOf({ body, ...page }: ParsedPage): readonly ManualSection[] {
  const sections = [{ page, anchor: '', heading: '', text: '' }];
  for (const node of body) {
    const last = sections.at(-1);
    if (typeof node !== 'string' && HEADING.test(node.tag))
      sections.push({ page, anchor: node.attributes?.['id'] ?? '', heading: textOf(node), text: '' });
    else if (last !== undefined) last.text += ` ${textOf(node)}`;
  }
  const definitions = elementsIn(body).flatMap((row) => {
    const name = definedName(row);
    const text = row.children.slice(1).map(textOf).join(' ');
    return name === undefined ? [] : [{ page, anchor: row.attributes?.['id'] ?? '', heading: name, text }];
  });
  return [...sections, ...definitions];
}

function pathOf(file: string): string {
  return file.replace(/^docs\/(README\.md)?/, '').replace(/\.md$/, '');
}

/** Nests the tokens of markdown-it, which open and close elements in a flat list. */
function toNodes(tokens: readonly Token[]): readonly ManualNode[] {
  const open: ManualNode[][] = [[]];
  for (const token of tokens.filter(({ hidden }) => !hidden)) {
    if (token.nesting === 1) {
      const children: ManualNode[] = [];
      const href = token.attrGet('href');
      open.at(-1)?.push({ tag: token.tag, ...(href !== null && { attributes: { href: String(href) } }), children });
      open.push(children);
    } else if (token.nesting === -1) open.pop();
    else open.at(-1)?.push(...leavesOf(token));
  }
  return open[0] ?? [];
}

function leavesOf(token: Token): readonly ManualNode[] {
  const { type, content } = token;
  switch (type) {
    case 'inline':
      return toNodes(token.children ?? []);
    case 'code_inline':
      return [{ tag: 'code', children: [content] }];
    case 'fence':
    case 'code_block':
      return [{ tag: 'pre', children: [content] }];
    case 'image':
      return [{ tag: 'img', attributes: { src: String(token.attrGet('src')), alt: content }, children: [] }];
    case 'softbreak':
    case 'hardbreak':
      return ['\n'];
    case 'html_block':
      return [];
    default:
      return [content];
  }
}

interface PageContext {
  readonly file: string;
  /** The files of all pages. */
  readonly files: readonly string[];
  readonly addImage: AddImage;
  readonly slugger: GithubSlugger;
}

/** Gives headings the ids that GitHub gives them, and translates the addresses of links and images. */
function withAddresses(node: ManualNode, context: PageContext): ManualNode {
  if (typeof node === 'string') return node;
  const element = { ...node, children: node.children.map((child) => withAddresses(child, context)) };
  const { href, src } = node.attributes ?? {};
  const folder = posix.dirname(context.file);
  if (src !== undefined)
    return { ...element, attributes: { ...node.attributes, src: context.addImage(posix.join(folder, src)) } };
  if (href !== undefined && !URL.canParse(href)) {
    const [path = '', anchor] = href.split('#');
    const target = path === '' ? context.file : posix.join(folder, path);
    // The console serves no source files, so a link to one becomes text.
    if (!context.files.includes(target)) return { tag: 'span', children: element.children };
    return { ...element, attributes: { href: manualPath(pathOf(target), anchor) } };
  }
  if (HEADING.test(node.tag)) return { ...element, attributes: { id: context.slugger.slug(textOf(node)) } };
  const name = definedName(node);
  // The prefix keeps a row from taking the id of a heading.
  return name === undefined ? element : { ...element, attributes: { id: `row-${name}` } };
}

/** Returns the name that a row of a table defines, such as an error code: its first cell is one word of code. */
function definedName({ tag, children: [cell] }: ManualElement): string | undefined {
  if (tag !== 'tr' || typeof cell !== 'object') return undefined;
  const [code, ...rest] = cell.children.filter((child) => child !== '');
  const isName = typeof code === 'object' && code.tag === 'code' && rest.length === 0 && /^[\w.-]+$/.test(textOf(code));
  return isName ? textOf(code) : undefined;
}

function elementsIn(nodes: readonly ManualNode[]): readonly ManualElement[] {
  return nodes.flatMap((node) => (typeof node === 'string' ? [] : [node, ...elementsIn(node.children)]));
}

function textOf(node: ManualNode): string {
  if (typeof node === 'string') return node;
  const isBlock = (child: ManualNode): boolean => typeof child !== 'string' && !INLINE_TAGS.has(child.tag);
  return node.children.map((child) => (isBlock(child) ? `${textOf(child)} ` : textOf(child))).join('');
}
