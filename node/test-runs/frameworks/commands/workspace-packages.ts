import { globSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, matchesGlob, normalize } from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';
import type { Manager } from './package-call.ts';
import { NotDivided } from '../common/not-divided.ts';

const Names = z.record(z.string(), z.string()).default({});
const Patterns = z.object({ packages: z.array(z.string()) }).transform(({ packages }) => packages);
const Manifest = z.looseObject({
  name: z.string().default(''),
  scripts: z.record(z.string(), z.unknown()).default({}),
  dependencies: Names,
  devDependencies: Names,
  optionalDependencies: Names,
  workspaces: z.union([z.array(z.string()), Patterns]).default([]),
});
export type Manifest = z.infer<typeof Manifest>;

export interface Package {
  /** Relative to the root of the workspace. */
  readonly folder: string;
  readonly manifest: Manifest;
}

/** Null: it is missing or invalid. */
export async function readManifest(folder: string): Promise<Manifest | null> {
  try {
    return Manifest.parse(JSON.parse(await readFile(join(folder, 'package.json'), 'utf8')));
  } catch {
    return null;
  }
}

/** In an order in which the manager could run them. The root is not among them. @throws NotDivided */
export async function selectPackages(
  root: string,
  manager: Manager,
  filters: readonly string[],
): Promise<readonly Package[]> {
  const all = await packagesOf(root, manager);
  const matching = (filter: string): readonly Package[] => {
    const found = all.filter((one) => isSelected(one, filter, manager));
    if (found.length === 0) throw new NotDivided(`the filter ${filter} is not understood, or selects no package`);
    return found;
  };
  const [including, excluding] = [
    filters.filter((one) => !one.startsWith('!')),
    filters.filter((one) => one.startsWith('!')),
  ];
  const excluded = excluding.flatMap((filter) => matching(filter.slice(1)));
  const included = including.length === 0 ? all : [...new Set(including.flatMap(matching))];
  const selected = included.filter((one) => !excluded.includes(one));
  return manager === 'pnpm' || manager === 'berry' ? dependenciesFirst(selected) : selected;
}

export function isSelected({ folder, manifest }: Package, filter: string, manager: Manager): boolean {
  const path = normalize(filter).replace(/\/$/, '');
  if (manager === 'npm') return manifest.name === filter || folder === path || dirname(folder) === path;
  if (manager !== 'pnpm') return manifest.name === filter;
  if (/\.\.\.|[[{^]/.test(filter)) return false;
  if (filter.startsWith('./')) return matchesGlob(folder, path);
  return matchesName(manifest.name, filter, '.*');
}

/** @param star what a star stands for, as a regular expression */
export function matchesName(name: string, pattern: string, star: string): boolean {
  const source = pattern
    .split(/(\*\*?)/)
    .map((part) => (part === '**' ? '.*' : part === '*' ? star : RegExp.escape(part)));
  return new RegExp(`^${source.join('')}$`).test(name);
}

export function dependsOn({ manifest }: Package, other: Package): boolean {
  const { dependencies, devDependencies, optionalDependencies } = manifest;
  return Object.hasOwn({ ...dependencies, ...devDependencies, ...optionalDependencies }, other.manifest.name);
}

async function packagesOf(root: string, manager: Manager): Promise<readonly Package[]> {
  const patterns = manager === 'pnpm' ? await pnpmPatterns(root) : ((await readManifest(root))?.workspaces ?? []);
  const glob = (pattern: string): string[] =>
    globSync(join(pattern, 'package.{json,json5,yaml}'), { cwd: root, exclude: ['**/node_modules/**'] })
      .map(dirname)
      .toSorted((one, other) => one.localeCompare(other, 'en'));
  const excluded = new Set([
    '.',
    ...patterns.flatMap((pattern) => (pattern.startsWith('!') ? glob(pattern.slice(1)) : [])),
  ]);
  const folders = new Set(patterns.flatMap((pattern) => (pattern.startsWith('!') ? [] : glob(pattern)))).difference(
    excluded,
  );
  if (folders.size === 0) throw new NotDivided('its folder is not the root of a workspace');
  return await Promise.all(
    Array.from(folders, async (folder) => {
      const manifest = await readManifest(join(root, folder));
      if (manifest === null) throw new NotDivided(`${folder}/package.json cannot be read`);
      if (manager === 'berry' && manifest.workspaces.length > 0)
        throw new NotDivided(`${folder} has workspaces of its own`);
      return { folder, manifest };
    }),
  );
}

async function pnpmPatterns(root: string): Promise<readonly string[]> {
  try {
    return Patterns.parse(parse(await readFile(join(root, 'pnpm-workspace.yaml'), 'utf8')));
  } catch {
    return [];
  }
}

function dependenciesFirst(packages: readonly Package[]): readonly Package[] {
  const seen = new Set<Package>();
  const visit = (one: Package): readonly Package[] => {
    if (seen.has(one)) return [];
    seen.add(one);
    return [...packages.filter((other) => dependsOn(one, other)).flatMap(visit), one];
  };
  return packages.flatMap(visit);
}
