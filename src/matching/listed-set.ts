/** A set from which random members can be drawn. Deleting one moves the last into its place. */
export class ListedSet<Member> {
  readonly #list: Member[] = [];
  readonly #positions = new Map<Member, number>();

  get list(): readonly Member[] {
    return this.#list;
  }

  has(member: Member): boolean {
    return this.#positions.has(member);
  }

  add(member: Member): void {
    if (!this.has(member)) this.#positions.set(member, this.#list.push(member) - 1);
  }

  delete(member: Member): void {
    const position = this.#positions.get(member);
    if (position === undefined) return;
    this.#positions.delete(member);
    const last = this.#list.pop() as Member;
    if (last === member) return;
    this.#list[position] = last;
    this.#positions.set(last, position);
  }
}
