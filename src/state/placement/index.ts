// The rules that `apply` checks for an assignment. Code that proposes an assignment must use the same rules.
export { compareClaims, roomAfterClaims, roomFor, unclaimed } from './claims.ts';
export { hasDevicesBeside, hasFreeDevices, holdingsAt } from './held-devices.ts';
export {
  acceptsLoan,
  asHost,
  type UseCounter,
  findLimit,
  fitsWithLoan,
  hostsOf,
  lendersAmong,
  clusterHasLending,
  permitsWithLoans,
  type RunnerVacancy,
  withoutLent,
} from './lending.ts';
export { nothingWaitsAhead } from './placement.ts';
export { countingOf, findInProjectOrAbove, ownLimitInTheWay, projectLimitInTheWay } from './project-limits.ts';
export {
  ancestorsOf,
  chooseVictims,
  comingFree,
  compareVictims,
  holdersToStop,
  isEndingSoon,
  MAX_VICTIMS,
  type PreemptionExemption,
  sparedBecause,
} from './victims.ts';
