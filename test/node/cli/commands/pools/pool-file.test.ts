import { expect, it } from 'vitest';
import { parsePoolFile } from '../../../../../node/cli/commands/pools/pool-file.ts';

it.each([
  '{\r\n\t"machine": {"labels": {"cuda": "12.10", "ssd": "true"}},\r\n\t"max": 4\r\n}',
  '---\r\n# small\r\nmachine:\r\n  labels:\r\n    cuda: 12.10\r\n    ssd: true\r\nmax: 4\r\n',
  '{machine: {labels: {cuda: 12.10, ssd: true}}, max: 4}',
])('reads %j', (text) => {
  expect(parsePoolFile(text, 'f')).toEqual({ machine: { labels: { cuda: '12.10', ssd: 'true' } }, max: 4 });
});

it.each([
  ['{"max": 4,\n "max": 40}', 'f:2:2: this key is repeated'],
  ['machine:\n  cpu: 2\n memory: 1GiB', 'f:3:1: the indentation is wrong'],
  ['machine:\n\tcpu: 2', 'f:2:1: YAML is indented with spaces, not tabs'],
  ['{“max”: 4}', 'f is not JSON'],
  ['max: 4\n---\nmax: 5', 'a second document'],
  ['max: .inf', 'not finite'],
  ['max: !Ref most', 'f:1:6'],
  ['projects: [*]', 'f'],
  ['- max: 4', 'one pool'],
  ['', 'one pool'],
])('refuses %j', (text, message) => {
  expect(() => parsePoolFile(text, 'f')).toThrow(message);
});
