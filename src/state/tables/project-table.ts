import type { UsedFeatures } from '../../base/features.ts';
import { scopedNameKey, type ScopedName } from '../../projects/project-names.ts';
import { clusterHas, type ClusterPart } from './cluster-level.ts';
import type { TableName } from './table-names.ts';
import { Table, type TableOptions } from './table.ts';

export type FullName = ScopedName & { readonly project: string };
export type NameAtLevel = { readonly name: string; readonly project?: string };

/** Returns a name as commands and keys have it at the level of the cluster. */
export function nameAtLevel(state: ClusterPart, { name, project }: FullName): NameAtLevel {
  return clusterHas(state, 'namesPerProject') ? { name, project } : { name };
}

/** Returns the `featuresOfFields` of a command that names a record. */
export function featuresOfName({ project }: ScopedName): UsedFeatures {
  return [project !== undefined && 'namesPerProject'];
}

/**
 * Records whose names are unique within a project. A record keeps the key under which it was created, which has no
 * project if that was at a lower level. So records are looked up with `find` and `named`, not with `get`.
 */
export class ProjectTable<Name extends TableName, Value> extends Table<Name, string, Value> {
  readonly nameOf: (value: Value) => FullName;
  /** Keys by name, then by project. */
  readonly #keys = new Map<string, Map<string, string>>();

  constructor(name: Name, options: TableOptions<string, Value> & { nameOf(value: Value): FullName }) {
    super(name, options);
    this.nameOf = (value) => options.nameOf(value);
  }

  /** Finds a record by name. A name without a project finds nothing if several projects use it. */
  find(name: ScopedName): Value | undefined {
    const key = this.#storedKey(name);
    return key === undefined ? undefined : this.get(key);
  }

  /** Returns the records with this name, in the order of their projects. */
  named(name: string): readonly Value[] {
    const keys = [...(this.#keys.get(name) ?? [])].toSorted(([a], [b]) => (a < b ? -1 : 1));
    return keys.flatMap(([, key]) => this.get(key) ?? []);
  }

  /** Returns the key that a record has, or gets if it is new. */
  keyOf(state: ClusterPart, value: Value): string {
    const name = nameAtLevel(state, this.nameOf(value));
    return this.#storedKey(name) ?? scopedNameKey(name);
  }

  override set(key: string, value: Value): this {
    this.#unlink(key);
    const { name, project } = this.nameOf(value);
    this.#keys.set(name, (this.#keys.get(name) ?? new Map<string, string>()).set(project, key));
    return super.set(key, value);
  }

  override delete(key: string): boolean {
    this.#unlink(key);
    return super.delete(key);
  }

  override clear(): void {
    this.#keys.clear();
    super.clear();
  }

  #storedKey({ name, project }: ScopedName): string | undefined {
    const keys = this.#keys.get(name);
    if (project !== undefined) return keys?.get(project);
    return keys?.size === 1 ? keys.values().next().value : undefined;
  }

  #unlink(key: string): void {
    const value = this.get(key);
    if (value === undefined) return;
    const { name, project } = this.nameOf(value);
    const keys = this.#keys.get(name);
    keys?.delete(project);
    if (keys?.size === 0) this.#keys.delete(name);
  }
}
