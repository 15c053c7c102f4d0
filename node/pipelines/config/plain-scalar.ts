import type { Position } from './problem.ts';
import { scalarTree, type ScalarTree } from './tree.ts';

const INTEGER = /^[-+]?(?:0b[01][01_,]*|0x[\da-fA-F][\da-fA-F_,]*|0[0-7_,]*|[1-9](?:[_,]?\d)*)$/;
const FLOAT = /^[-+]?(?:\d[\d_,]*\.\d*|\.\d+)(?:[eE][-+]\d+)?$/;
const TIME = /^\d+(?::[0-5]?\d){1,2}$/;

/**
 * The value of text without quotes for Psych, the YAML library of GitLab. It differs from every schema of the standard:
 * `y` and `1e3` are text, `1,000` is a number, and `1:30` means hours and minutes.
 */
export function plainScalar(text: string, at: Position): ScalarTree {
  if (/^(?:~|null|)$/i.test(text)) return scalarTree(null, at);
  if (/^(?:true|yes|on)$/i.test(text)) return scalarTree(true, at);
  if (/^(?:false|no|off)$/i.test(text)) return scalarTree(false, at);
  if (INTEGER.test(text)) {
    const magnitude = BigInt(text.replaceAll(/[-+_,]/g, '').replace(/^0(?=\d)/, '0o'));
    const value = text.startsWith('-') ? -magnitude : magnitude;
    return scalarTree(Number(value), at, String(value));
  }
  if (FLOAT.test(text)) {
    const value = Number(text.replaceAll(/[_,]/g, ''));
    return scalarTree(value, at, Number.isInteger(value) ? value.toFixed(1) : String(value));
  }
  if (!TIME.test(text)) return scalarTree(text, at);
  const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map(Number);
  return scalarTree((hours * 60 + minutes) * 60 + seconds, at);
}
