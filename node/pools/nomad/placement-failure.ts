import { z } from 'zod';

const counts = z.record(z.string(), z.number()).nullish();

/** By task group, in a plan or an evaluation. */
export const failedAllocations = z
  .record(
    z.string(),
    z.object({
      NodesEvaluated: z.number(),
      ConstraintFiltered: counts,
      DimensionExhausted: counts,
      QuotaExhausted: z.array(z.string()).nullish(),
    }),
  )
  .nullish();

/** Why Nomad places no allocation; null if it does. */
export function placementFailure(failed: z.output<typeof failedAllocations>): string | null {
  const [group] = Object.values(failed ?? {});
  if (group === undefined) return null;
  const reasons = [
    ...(group.NodesEvaluated === 0 ? ['no node is available in its datacenters and node pool'] : []),
    ...Object.entries(group.ConstraintFiltered ?? {}).map(([what, nodes]) => `"${what}" excludes ${nodesOf(nodes)}`),
    ...Object.entries(group.DimensionExhausted ?? {}).map(([what, nodes]) => `${what} exhausted on ${nodesOf(nodes)}`),
    ...(group.QuotaExhausted ?? []).map((what) => `quota exhausted: ${what}`),
  ];
  return reasons.join('; ') || 'no node fits';
}

/** Whether a node would take the allocation if it had room. */
export function waitsForRoom(failed: z.output<typeof failedAllocations>): boolean {
  return Object.values(failed ?? {}).every((group) => Object.keys(group.DimensionExhausted ?? {}).length > 0);
}

function nodesOf(count: number): string {
  return count === 1 ? '1 node' : `${count} nodes`;
}
