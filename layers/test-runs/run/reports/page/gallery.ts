import { basename } from 'node:path';
import { formatQuantity } from '../../../../../src/api/wording/format.ts';
import { inertMediaType } from '../../../rules/results-tree.ts';
import type { Attachment } from '../../../../../src/testing/test.ts';
import { type Content, element, type Markup, startTag } from '../../results/markup.ts';
import { REPORT_FILES } from '../../results/report-files.ts';

const FILES_SHOWN = 100;
const SIDES = ['expected', 'actual', 'diff'];
const SYNONYMS: Readonly<Record<string, string>> = { reference: 'expected', baseline: 'expected', received: 'actual' };
const SIDE = /(?<![a-z])(expected|reference|baseline|actual|received|diff)(?:\.\w+)?$/i;

/**
 * Returns the markup for attachments: images and videos inline, the images of a comparison side by side, and links to
 * the other files.
 */
export function gallery(attachments: readonly Attachment[]): Content {
  const shown = attachments.slice(0, FILES_SHOWN);
  const media = shown.filter((attachment) => isImage(attachment) || isVideo(attachment));
  const comparisons = Map.groupBy(media.filter(isImage), (attachment) => comparisonSide(attachment)?.subject)
    .entries()
    .flatMap(([subject, images]) => (subject !== undefined && images.length > 1 ? [images] : []))
    .map((images) => images.toSorted((a, b) => (comparisonSide(a)?.rank ?? 0) - (comparisonSide(b)?.rank ?? 0)))
    .toArray();
  const single = media.filter((attachment) => !comparisons.some((images) => images.includes(attachment)));
  return [
    comparisons.map((images) => element('div', { class: 'comparison' }, images.map(figure))),
    single.length > 0 && element('div', { class: 'gallery' }, single.map(figure)),
    fileLinks(shown.filter((attachment) => !media.includes(attachment))),
    leftOut(attachments.length - shown.length, 'file'),
  ];
}

export function fileLinks(attachments: readonly Attachment[]): Content {
  const items = attachments
    .slice(0, FILES_SHOWN)
    .map((attachment) => element('li', {}, link(attachment, caption(attachment))));
  return items.length > 0 && element('ul', { class: 'files' }, items);
}

/**
 * Returns whether a file is shown as an image. SVG is safe here, because browsers do not run its scripts in an `img`.
 */
function isImage(attachment: Attachment): boolean {
  return /\.svg$/i.test(attachment.path) || (inertMediaType(attachment)?.startsWith('image/') ?? false);
}

function isVideo(attachment: Attachment): boolean {
  return inertMediaType(attachment)?.startsWith('video/') ?? false;
}

function comparisonSide({ name }: Attachment): { readonly subject: string; readonly rank: number } | null {
  const found = SIDE.exec(name);
  const word = found?.[1]?.toLowerCase() ?? '';
  return found && { subject: name.slice(0, found.index), rank: SIDES.indexOf(SYNONYMS[word] ?? word) };
}

function figure(attachment: Attachment): Markup {
  const src = relativeUrl(attachment);
  const content = isVideo(attachment)
    ? element('video', { src, controls: '', preload: 'none' })
    : link(attachment, startTag('img', { src, alt: caption(attachment), loading: 'lazy' }));
  return element('figure', {}, element('figcaption', {}, link(attachment, caption(attachment))), content);
}

function caption({ name, path }: Attachment): string {
  return name || basename(path);
}

/**
 * Returns a link to a file. Browsers ignore `download` on a page from a local file, so the link opens a new tab that
 * has no access to the page.
 */
function link(attachment: Attachment, content: Content): Markup {
  const download = inertMediaType(attachment) === null ? '' : undefined;
  return element(
    'a',
    { href: relativeUrl(attachment), target: '_blank', rel: 'noopener noreferrer', download },
    content,
  );
}

/** Returns the URL of a file. The encoding keeps a name such as `javascript:…` from becoming a scheme. */
function relativeUrl({ path }: Attachment): string {
  return path.toWellFormed().split('/').map(encodeURIComponent).join('/');
}

/** Returns a sentence that says where to find what the page has no room for. */
export function leftOut(count: number, what: string): Content {
  return count > 0 && element('p', {}, `${REPORT_FILES.json} has ${formatQuantity(count, `more ${what}`)}.`);
}
