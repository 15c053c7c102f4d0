import { expect, it } from 'vitest';
import { declaredSizeOf } from '../../../../../layers/gitlab/rules/job/declared-size.ts';

const MIB = 2 ** 20;
const lookup = (values: Record<string, string>) => (key: string) => values[key.replace('KUBERNETES_', '')] ?? '';

it.each([
  [{}, {}, {}],
  [{ CPU_REQUEST: '500m', MEMORY_REQUEST: '1.5Gi' }, { cpu: 0.5, memory: 1536 * MIB }, {}],
  [
    { CPU_LIMIT: '3', MEMORY_LIMIT: '129e6' },
    { cpu: 3, memory: 129e6 },
    { cpu: 3, memory: 129e6 },
  ],
  [{ CPU_REQUEST: '.1', CPU_LIMIT: '2', EPHEMERAL_STORAGE_REQUEST: '1G' }, { cpu: 0.1, disk: 1e9 }, { cpu: 2 }],
])('reads %j', (values, resources, limits) => {
  expect(declaredSizeOf(lookup(values), [])).toEqual({ resources, limits });
});

it('adds the services, for the resources that the job itself declares', () => {
  const services = [{ SERVICE_MEMORY_REQUEST: '100Mi', SERVICE_CPU_LIMIT: '1' }, { SERVICE_MEMORY_LIMIT: '200Mi' }];
  expect(declaredSizeOf(lookup({ MEMORY_REQUEST: '10Mi', MEMORY_LIMIT: '20Mi' }), services.map(lookup))).toEqual({
    resources: { memory: 310 * MIB },
    limits: { memory: 320 * MIB },
  });
});

it.each([
  [{ MEMORY_LIMIT: '2GB' }, 'KUBERNETES_MEMORY_LIMIT is "2GB", but must be a quantity such as 2Gi'],
  [{ MEMORY_REQUEST: '512m' }, 'must be a quantity'],
  [{ CPU_REQUEST: '1e999' }, 'must be a quantity'],
  [{ CPU_REQUEST: '2', CPU_LIMIT: '1' }, 'KUBERNETES_CPU_REQUEST must not be more than KUBERNETES_CPU_LIMIT'],
])('refuses %j', (values, message) => {
  expect(() => declaredSizeOf(lookup(values), [])).toThrow(message);
});
