import { median } from './statistics.ts';

/** What the rounds measured, by name; reported as medians. */
export class Figures {
  readonly #values = new Map<string, number[]>();

  record(name: string, value: number): void {
    this.#values.set(name, [...(this.#values.get(name) ?? []), value]);
  }

  format(name: string, digits = 0): string {
    return formatNumber(median(this.#values.get(name) ?? []), digits);
  }

  /** Nothing where it was not measured. */
  cell(name: string, unit: string, digits = 0): string {
    return this.#values.has(name) ? `${this.format(name, digits)}${unit}` : '';
  }

  /** The largest of all rounds. */
  formatMax(name: string, digits = 0): string {
    return formatNumber(Math.max(...(this.#values.get(name) ?? [])), digits);
  }
}

export function formatNumber(value: number, digits = 0): string {
  return value.toLocaleString('en', { maximumFractionDigits: digits, minimumFractionDigits: digits });
}
