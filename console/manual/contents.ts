// The form in which `scripts/bundle-manual.ts` passes the Markdown of the manual to the console.

/** Text or an element. The console creates elements from these, and never parses HTML. */
export type ManualNode = string | ManualElement;

export interface ManualElement {
  readonly tag: string;
  readonly attributes?: Readonly<Record<string, string>>;
  readonly children: readonly ManualNode[];
}

export interface ManualEntry {
  /** The path below the folder of the manual, without `.md`. It is empty for the index. */
  readonly path: string;
  readonly title: string;
}

/** A heading of the index, with the pages that are listed below it. */
export interface ManualChapter {
  readonly title: string;
  readonly pages: readonly ManualEntry[];
}

/** What the search can find: the text below one heading, or a row of a table that defines a name. */
export interface ManualSection {
  readonly page: ManualEntry;
  /** The id of the heading or row. It is empty for the beginning of a page. */
  readonly anchor: string;
  readonly heading: string;
  readonly text: string;
}

/** Each function loads a separate file. */
export interface BundledManual {
  readonly chapters: readonly ManualChapter[];
  /** The contents of the pages, by their paths. */
  readonly pages: ReadonlyMap<string, () => Promise<readonly ManualNode[]>>;
  readonly loadSections: () => Promise<readonly ManualSection[]>;
}
