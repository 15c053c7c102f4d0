import { median } from './statistics.ts';

/** What the rounds measured, by name; told as medians. */
export class Figures {
  readonly #values = new Map<string, number[]>();

  record(name: string, value: number): void {
    this.#values.set(name, [...(this.#values.get(name) ?? []), value]);
  }

  tell(name: string, digits = 0): string {
    return formatNumber(median(this.#values.get(name) ?? []), digits);
  }

  /** Nothing where it was not measured. */
  cell(name: string, unit: string, digits = 0): string {
    return this.#values.has(name) ? `${this.tell(name, digits)}${unit}` : '';
  }

  /** The largest of all rounds. */
  tellMax(name: string, digits = 0): string {
    return formatNumber(Math.max(...(this.#values.get(name) ?? [])), digits);
  }
}

export function formatNumber(value: number, digits = 0): string {
  return value.toLocaleString('en', { maximumFractionDigits: digits, minimumFractionDigits: digits });
}
