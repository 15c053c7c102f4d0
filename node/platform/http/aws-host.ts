/** The partitions of AWS that have a domain of their own, by the beginning of their regions' names. */
const DOMAINS = [
  ['cn-', 'amazonaws.com.cn'],
  ['eusc-', 'amazonaws.eu'],
  ['us-iso-', 'c2s.ic.gov'],
  ['us-isob-', 'sc2s.sgov.gov'],
  ['us-isof-', 'csp.hci.ic.gov'],
  ['eu-isoe-', 'cloud.adc-e.uk'],
] as const;

export function awsHost(service: 's3' | 'ec2', region: string): string {
  return `${service}.${region}.${DOMAINS.find(([start]) => region.startsWith(start))?.[1] ?? 'amazonaws.com'}`;
}
