import MiniSearch from 'minisearch';
import { stemmer } from 'stemmer';
import type { ManualSection } from './contents.ts';

const MAX_PAGES = 12;
const MAX_SECTIONS_PER_PAGE = 3;
const EXCERPT_LENGTH = 200;
/** How many characters an excerpt has before the first match. */
const EXCERPT_LEAD = 50;
const BOOSTS = { title: 3, heading: 2 } as const;
/** Pages that mention every subject, but are seldom what a user looks for. */
const SECONDARY_PAGES = /^(internals\/|[A-Z]|$)/;
const SECONDARY_WEIGHT = 0.4;
const STOP_WORDS: ReadonlySet<string> = new Set(
  'a an and are can do does for from has have how i if in is it my of on or the to what when why with'.split(' '),
);

export interface SectionMatch {
  readonly section: ManualSection;
  readonly excerpt: string;
}

/** The search of the manual, which runs in the browser. */
export class ManualIndex {
  readonly #sections: readonly ManualSection[];
  readonly #index = new MiniSearch({
    fields: ['title', 'heading', 'text'],
    tokenize: (text) => text.split(/[^\p{L}\p{N}]+/u),
    processTerm: (word) => (STOP_WORDS.has(word.toLowerCase()) ? null : stemmer(word)),
  });

  constructor(sections: readonly ManualSection[]) {
    this.#sections = sections;
    this.#index.addAll(sections.map(({ page, heading, text }, id) => ({ id, title: page.title, heading, text })));
  }

  /** Returns the best sections of each matching page, with the best page first. */
  search(query: string): readonly (readonly SectionMatch[])[] {
    const results = this.#index.search(query, {
      boost: BOOSTS,
      // The last word may not be complete yet.
      prefix: (_term, at, terms) => at === terms.length - 1,
      boostDocument: (id: number) => (SECONDARY_PAGES.test(this.#sections[id]?.page.path ?? '') ? SECONDARY_WEIGHT : 1),
    });
    const found = results.flatMap(({ id, terms }) => {
      const section = this.#sections[id as number];
      return section === undefined ? [] : [{ section, terms }];
    });
    const pages = [...Map.groupBy(found, ({ section }) => section.page.path).values()].slice(0, MAX_PAGES);
    return pages.map((ofPage) =>
      ofPage
        .slice(0, MAX_SECTIONS_PER_PAGE)
        .map(({ section, terms }) => ({ section, excerpt: excerptOf(section.text.trim(), terms) })),
    );
  }
}

/** Returns whole words around the first place where a text has one of these stems. */
function excerptOf(text: string, stems: readonly string[]): string {
  const places = stems.map((stem) => text.toLowerCase().indexOf(stem)).filter((place) => place >= 0);
  const start = text.lastIndexOf(' ', Math.min(...places, text.length) - EXCERPT_LEAD) + 1;
  const from = places.length === 0 ? 0 : start;
  const end = text.indexOf(' ', from + EXCERPT_LENGTH);
  return `${from > 0 ? '… ' : ''}${end < 0 ? text.slice(from) : `${text.slice(from, end)} …`}`;
}
