import type { ChangeSet } from '../../../src/state/index.ts';
import { type IndexSelection, refuseOverShare, type Table } from '../../../src/state/layer.ts';

/** A table whose index `project` has the oldest records first. */
type NewestTable<Value> = Table<'alert' | 'deployment', string, Value> & {
  readonly by: { readonly project: { of(project: string): IndexSelection<Value> } };
};

/**
 * Puts a record that nobody has asked for, and that can therefore not be refused. If there is no room, it replaces the
 * oldest record of its project. If the project has none, it is dropped.
 */
export function putNewest<Value extends { readonly project: string }>(
  changes: ChangeSet,
  table: NewestTable<Value>,
  record: Value,
  keyOf: (record: Value) => string,
  { ofProject, shared }: { readonly ofProject: number; readonly shared: 'allAlerts' | 'allDeployments' },
): void {
  const key = keyOf(record);
  const own = table.by.project.of(record.project);
  const isFull = own.size >= ofProject || refuseOverShare(changes.state, shared, [record.project, 1]) !== null;
  if (isFull && !table.has(key)) {
    const [oldest] = own.from();
    if (oldest === undefined) return;
    changes.put(table, keyOf(oldest), null);
  }
  changes.put(table, key, record);
}
