import { EngineError } from '../driver.ts';

/** Another instance type or zone may still work. Quotas apply to families of types. */
const SHORTAGES = new Set([
  'InsufficientInstanceCapacity',
  'InsufficientCapacity',
  'InsufficientHostCapacity',
  'InsufficientReservedInstanceCapacity',
  'InsufficientVolumeCapacity',
  'InsufficientFreeAddressesInSubnet',
  'ReservationCapacityExceeded',
  'UnfulfillableCapacity',
  'SpotMaxPriceTooLow',
  'InstanceLimitExceeded',
  'VcpuLimitExceeded',
  'MaxSpotInstanceCountExceeded',
  'VolumeLimitExceeded',
  'MaxIOPSLimitExceeded',
  'NetworkInterfaceLimitExceeded',
  // A zone does not offer the type.
  'Unsupported',
]);
const THROTTLES = new Set([
  'RequestLimitExceeded',
  'RequestResourceCountExceeded',
  'Throttling',
  'ThrottlingException',
]);

/** An error that EC2 itself has reported. */
export class Ec2Error extends EngineError {
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(kindOf(status, code), `${code}: ${message}`);
    this.code = code;
  }

  /** Such a request has had no effect, but is worth repeating. */
  get isThrottled(): boolean {
    return THROTTLES.has(this.code);
  }
}

/** The code comes first, because EC2 reports a lack of capacity with status 500. */
function kindOf(status: number, code: string): EngineError['kind'] {
  if (SHORTAGES.has(code) || THROTTLES.has(code)) return 'shortage';
  return status < 400 || status >= 500 || status === 408 ? 'unreachable' : 'refused';
}

export function hasCode(error: unknown, code: string): boolean {
  return error instanceof Ec2Error && error.code === code;
}
