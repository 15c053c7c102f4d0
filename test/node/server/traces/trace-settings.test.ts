import { expect, it } from 'vitest';
import { traceVariables } from '../../../../node/server/config/load-config.ts';
import { readTraceSettings } from '../../../../node/server/traces/trace-settings.ts';

const ON = { OTEL_EXPORTER_OTLP_ENDPOINT: 'https://collector.example/otlp/' };

function settingsOf(env: Readonly<Record<string, string>>) {
  return readTraceSettings(traceVariables({ ...ON, ...env })!);
}

it.each([
  {},
  { OTEL_SERVICE_NAME: 'a', OTEL_EXPORTER_OTLP_ENDPOINT: ' ' },
  { ...ON, OTEL_SDK_DISABLED: 'TRUE' },
  { ...ON, OTEL_TRACES_EXPORTER: 'none' },
])('traces are off with %j', (env) => {
  expect(traceVariables(env)).toBeNull();
});

it('adds the path only to the endpoint of all signals, and prefers the variables for traces', () => {
  expect(settingsOf({}).collector.url.href).toBe('https://collector.example/otlp/v1/traces');
  const { collector } = settingsOf({
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://traces.example',
    OTEL_EXPORTER_OTLP_HEADERS: 'other=1',
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: 'Key = a%2Cb==, c=',
  });
  expect(collector.url.href).toBe('https://traces.example/');
  expect(collector.headers).toEqual({ key: 'a,b==', c: '' });
});

it('prefers the name of the service to that among the attributes', () => {
  const env = { OTEL_RESOURCE_ATTRIBUTES: 'service.name=a,site=b%20c', OTEL_SERVICE_NAME: 'd' };
  expect(settingsOf(env).resource).toEqual({ 'service.name': 'd', site: 'b c' });
});

it.each([
  ['', 1, true],
  ['always_on', 1, false],
  ['parentbased_always_off', 0, true],
  ['traceidratio', 0.25, false],
  ['parentbased_traceidratio', 0.25, true],
])('reads the sampler "%s"', (name, ratio, followsParent) => {
  const { sampler } = settingsOf({ OTEL_TRACES_SAMPLER: name, OTEL_TRACES_SAMPLER_ARG: '0.25' });
  expect(sampler).toEqual({ ratio, followsParent });
});

it.each([
  ['OTEL_TRACES_EXPORTER', 'secret'],
  ['OTEL_SDK_DISABLED', 'secret'],
  ['OTEL_TRACES_SAMPLER', 'secret'],
  ['OTEL_TRACES_SAMPLER_ARG', '2'],
  ['OTEL_BSP_MAX_QUEUE_SIZE', '0'],
  ['OTEL_RESOURCE_ATTRIBUTES', 'secret'],
  ['OTEL_EXPORTER_OTLP_ENDPOINT', 'secret:4318'],
  ['OTEL_EXPORTER_OTLP_PROTOCOL', 'secret'],
  ['OTEL_EXPORTER_OTLP_TIMEOUT', '10s'],
  ['OTEL_EXPORTER_OTLP_HEADERS', 'Bearer secret'],
  ['OTEL_EXPORTER_OTLP_HEADERS', 'a=secret%'],
  ['OTEL_EXPORTER_OTLP_HEADERS', 'a=secret%0D%0Ab'],
  ['OTEL_EXPORTER_OTLP_CERTIFICATE', `${import.meta.dirname}/secret`],
  ['OTEL_EXPORTER_OTLP_CERTIFICATE', import.meta.filename],
  ['OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE', import.meta.filename],
])('refuses a wrong %s without showing it (%#)', (name, value) => {
  const env = { OTEL_TRACES_SAMPLER: 'traceidratio', [name]: value };
  expect(() => settingsOf(env)).toThrow(new RegExp(`^${name} (?!.*secret)`));
});

it('accepts otlp in a list of exporters', () => {
  expect(settingsOf({ OTEL_TRACES_EXPORTER: 'console, OTLP' })).toEqual(settingsOf({}));
});
