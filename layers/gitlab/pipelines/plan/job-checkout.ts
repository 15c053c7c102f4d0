// This module decides from the variables of a job which commits and submodules it gets.
import { posix } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import type { Variables } from '../../rules/job/variables.ts';
import { globMatcher } from './path-patterns.ts';

/** The number of commits that a job gets of the project and of each submodule. 0 means the full history. */
export interface Depths {
  readonly depth: number;
  readonly submoduleDepth: number;
}

/** A checkout of the project with certain clone depths and submodules, uploaded for the jobs that request those. */
export interface CheckoutVariant extends Depths {
  /** The paths of the submodules whose folders are not empty. */
  readonly submodules: readonly string[];
  /** The root digest of the inputs of a job. */
  readonly root: string;
}

export interface SubmoduleInfo {
  readonly path: string;
  /** The path of the top-level submodule that contains this one, or its own path if it is not nested. */
  readonly outermost: string;
  /** The reason why jobs cannot get the submodule, or null if they can. */
  readonly problem: string | null;
}

export interface Checkouts {
  /** The submodules that a runner would update. */
  readonly submodules: readonly SubmoduleInfo[];
  /** The uploaded checkouts of the project. The first has no submodules. */
  readonly variants: readonly CheckoutVariant[];
}

/** Returns the expanded value of a job's variable, or undefined if it is not set. */
export type JobVariableLookup = (key: string) => string | undefined;

/** GitLab's default `GIT_DEPTH` for new projects. */
const DEFAULT_DEPTH = 20;
export const SUBMODULE_STRATEGIES: readonly string[] = ['none', 'normal', 'recursive'];
const MAX_DEPTH = 2 ** 31 - 1;
const EXCLUDE = /^:(?:\(exclude\)|[!^])/;

/** Returns a function that looks up variables with the values that a job would see. */
export function lookupIn(variables: Variables): JobVariableLookup {
  // A value is expanded twice, because GitLab's server expands it, and then the runner does so again.
  return (key) => variables.get(key) && variables.expand(variables.expand(`$${key}`));
}

function needsSources(valueOf: JobVariableLookup): boolean {
  return !['none', 'empty'].includes(valueOf('GIT_STRATEGY') ?? '');
}

/** Returns the depths that a job requests. As on the server, a `GIT_DEPTH` that is not a number means 0. */
export function depthsOf(valueOf: JobVariableLookup): Depths {
  const clamp = (text: string): number => Math.min(Math.max(Number.parseInt(text, 10) || 0, 0), MAX_DEPTH);
  const depth = clamp(valueOf('GIT_DEPTH') ?? String(DEFAULT_DEPTH));
  const own = valueOf('GIT_SUBMODULE_DEPTH') ?? '';
  return { depth, submoduleDepth: /^\d+$/.test(own) ? clamp(own) : depth };
}

export function selectSubmodules(all: readonly SubmoduleInfo[], valueOf: JobVariableLookup): readonly SubmoduleInfo[] {
  const strategy = valueOf('GIT_SUBMODULE_STRATEGY');
  const pathspecs = valueOf('GIT_SUBMODULE_PATHS')?.match(/\S+/g) ?? [];
  return all.filter(
    ({ path, outermost }) =>
      (strategy === 'recursive' || (strategy === 'normal' && path === outermost)) && matchesAll(pathspecs, outermost),
  );
}

/**
 * Returns the root digest of the smallest uploaded variant that satisfies a job, or null if the job needs no sources.
 * If its variables were not known when the pipeline started, the job may get more submodules and commits than it
 * requests.
 * @throws Rejection `notFound` if the job would get fewer, `invalidRequest` for an unknown strategy
 */
export function rootFor({ submodules, variants }: Checkouts, valueOf: JobVariableLookup): string | null {
  if (!needsSources(valueOf)) return null;
  const strategy = valueOf('GIT_SUBMODULE_STRATEGY') || 'none';
  if (!SUBMODULE_STRATEGIES.includes(strategy)) {
    throw new Rejection('invalidRequest', `GIT_SUBMODULE_STRATEGY is ${strategy}, not none, normal or recursive`);
  }
  const selected = selectSubmodules(submodules, valueOf);
  const problem = selected.find((submodule) => submodule.problem !== null)?.problem;
  if (problem) throw new Rejection('notFound', problem);
  const wanted = depthsOf(valueOf);
  const excess = (variant: Depths, key: keyof Depths): number =>
    (variant[key] || MAX_DEPTH) - (wanted[key] || MAX_DEPTH);
  const [best] = variants
    .filter((variant) => selected.every(({ path }) => variant.submodules.includes(path)))
    .filter(
      (variant) => excess(variant, 'depth') >= 0 && (selected.length === 0 || excess(variant, 'submoduleDepth') >= 0),
    )
    .toSorted(
      (a, b) =>
        a.submodules.length - b.submodules.length ||
        excess(a, 'depth') - excess(b, 'depth') ||
        Math.abs(excess(a, 'submoduleDepth')) - Math.abs(excess(b, 'submoduleDepth')),
    );
  if (best !== undefined) return best.root;
  const advice = 'give its GIT_DEPTH and GIT_SUBMODULE_DEPTH also to its trigger job or to another job';
  throw new Rejection('notFound', `it needs more commits than were uploaded when the pipeline started: ${advice}`);
}

function matchesAll(pathspecs: readonly string[], path: string): boolean {
  const { included = [], excluded = [] } = Object.groupBy(pathspecs, (pathspec) =>
    EXCLUDE.test(pathspec) ? 'excluded' : 'included',
  );
  const matches = (pathspec: string): boolean => matchesPathspec(pathspec.replace(EXCLUDE, ''), path);
  return (included.length === 0 || included.some(matches)) && !excluded.some(matches);
}

/**
 * Returns whether a git pathspec matches a path. A pathspec also matches everything below it, and its wildcards match
 * slashes.
 */
function matchesPathspec(pathspec: string, path: string): boolean {
  const pattern = posix.normalize(pathspec).replace(/\/$/, '');
  const flat = (text: string): string => text.replaceAll('/', '\0');
  return pattern === '.' || `${path}/`.startsWith(`${pattern}/`) || globMatcher(flat(pattern))(flat(path));
}
