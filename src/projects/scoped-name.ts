/** The name of something that belongs to a project. Other projects may use the same name. */
export interface ScopedName {
  readonly name: string;
  /** Absent: the only one with this name, in whichever project. */
  readonly project?: string | undefined;
}

/** Keys sort by name first, because a blank comes before all characters of a name. */
export function keyOfScoped({ name, project }: ScopedName): string {
  return project === undefined ? name : `${name} ${project}`;
}
