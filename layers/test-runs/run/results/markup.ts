/** Matches control characters and non-characters, most of which XML 1.0 cannot express, not even as references. */
const UNWRITABLE = /[[\p{Cc}\p{Cs}\ufffe\uffff]--[\t\n\r]]/gv;
const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

export const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';

/** XML or HTML. Unlike a string, it is not escaped when it becomes the content of an element. */
export interface Markup {
  readonly source: string;
}

/** The content of an element. `false` stands for nothing, so that content can depend on a condition. */
export type Content = Markup | string | number | false | readonly Content[];

type AttributeValues = Readonly<Record<string, string | number | undefined>>;

export function element(name: string, attributes: AttributeValues = {}, ...content: readonly Content[]): Markup {
  return { source: `${startTag(name, attributes).source}${sourceOf(content)}</${name}>` };
}

/** Returns only a start tag, for the elements of HTML that have no end, and for those that are written in pieces. */
export function startTag(name: string, attributes: AttributeValues): Markup {
  const written = Object.entries(attributes).map(([key, value]) =>
    value === undefined ? '' : ` ${key}="${escape(String(value), /[&<>"\t\n\r]/g)}"`,
  );
  return { source: `<${name}${written.join('')}>` };
}

function sourceOf(content: Content): string {
  if (content === false) return '';
  if (typeof content !== 'object') return escape(String(content), /[&<>]/g);
  return 'source' in content ? content.source : content.map(sourceOf).join('');
}

function escape(text: string, special: RegExp): string {
  return text
    .replaceAll(special, entityOf)
    .replaceAll(UNWRITABLE, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function entityOf(character: string): string {
  return ENTITIES[character] ?? `&#${character.charCodeAt(0)};`;
}
