import type { NamedContent } from '../../src/content/content-name.ts';
import type { Command } from '../../src/state/proposal.ts';
import { changeNames, type TestReplica } from './builders.ts';

/** Pushes the manifest `d:NAME` with these tags to the repository `team/app`. */
export function push(name: string, tags: readonly string[] = [], some: Partial<NamedContent> = {}): Command {
  const names = [`app@d:${name}`, ...tags.map((tag) => `app:${tag}`)];
  const set = names.flatMap((one) => changeNames(['image', 'team', one], { digest: `d:${name}`, ...some }).set);
  return { kind: 'changeNames', set, deleted: [], owner: null };
}

/** Returns the content of an image whose manifest has one byte, with these layers and their sizes. */
export function layered(layers: Readonly<Record<string, number>>): Partial<NamedContent> {
  const sizes = [1, ...Object.values(layers)];
  const parts = Object.keys(layers).map((name) => `d:${name}`);
  return { parts, sizes, bytes: sizes.reduce((sum, size) => sum + size, 0) };
}

export function listing(...manifests: readonly string[]): Partial<NamedContent> {
  return { parts: manifests.map((name) => `d:${name}`), attributes: { lists: 'manifests' } };
}

export function signing(subject: string): Partial<NamedContent> {
  return { attributes: { subject: `d:${subject}` } };
}

export function untag(tag: string): Command {
  return {
    kind: 'changeNames',
    set: [],
    deleted: [{ space: 'image', project: 'team', name: `app:${tag}` }],
    owner: null,
  };
}

export function pull(name: string): Command {
  return { kind: 'useName', space: 'image', project: 'team', name: `app@d:${name}` };
}

/** The names that were given to `push`, in order. */
export function manifestsIn({ state }: TestReplica, which: 'all' | 'replaced' = 'all'): readonly string[] {
  return [...state.names.values()]
    .filter(({ name, replaced }) => name.includes('@') && (which === 'all' || replaced === true))
    .map(({ digest }) => digest.slice('d:'.length))
    .toSorted();
}
