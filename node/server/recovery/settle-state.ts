import { Readable } from 'node:stream';
import { type ContentSource, LostContent } from '../../../src/content/cas/lost-content.ts';
import type { EndedAttempt, Job } from '../../../src/jobs/job.ts';
import {
  NOTHING_STORED,
  addStoredBytes,
  storedBy,
  type ProjectStoredBytes,
} from '../../../src/projects/stored-bytes.ts';
import { isLive } from '../../../src/state/index.ts';
import {
  ChangeSet,
  contentOf,
  copiedLogKey,
  type Detached,
  detachOriginal,
  dropLost,
  type Dropped,
  logKey,
  memoryAfterRaise,
  startBuffered,
  type StateRecord,
  type RestoreTerms,
} from '../../../src/state/member.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import { loadState } from '../replica/applier.ts';
import type { StateStore } from '../storage/ports.ts';

/** What `settleState` changed in a restored state. */
export interface Settled {
  /** What was dropped because its content is missing. `outputs` and `logs` count attempts. */
  readonly lost: Dropped & { readonly outputs: number; readonly logs: number };
  readonly detached: Detached;
}

const JOBS_AT_ONCE = 64;
const RECORDS_PER_WRITE = 2048;

/**
 * Makes a restored state agree with the content that was restored with it. The state is changed without a log entry,
 * which is safe because it has only one copy yet, and later members receive it as a snapshot.
 * @param level the level to which the log of the restored cluster raises the state
 */
export async function settleState(
  store: StateStore,
  content: ContentSource,
  { level, layers, ...succession }: RestoreTerms & { readonly level: number; readonly layers: readonly StateLayer[] },
): Promise<Settled> {
  const lost = new LostContent(content);
  const { outputs, logs, freed } = await settleAttempts(store, lost);
  const state = await loadState(store, layers);
  // `forkCluster` removes all node records before the level is raised, so `raiseLevel` will treat the cluster as new.
  // We therefore apply `memoryAfterRaise` here, while the state still has its nodes.
  if (state.cluster !== null && level > levelOf(state))
    state.cluster = { ...state.cluster, ...memoryAfterRaise(state) };
  // Jobs that end here must not be purged at once, however old the backup is. The clock of the cluster stays as it
  // was, because this machine's may be wrong.
  const at = Math.max(Date.now(), state.cluster?.clock ?? 0);
  const changes = new ChangeSet(state, { at, index: store.applied });
  for (const [project, stored] of freed) changes.freeStorage(project, stored);
  const detached = detachOriginal(changes, succession);
  const dropped = await dropLost(changes, {
    lost,
    lacksOutputs: async (id) => (await store.get('job', id))?.past.at(-1)?.outputsLost === true,
  });
  startBuffered(changes);
  await store.write(changes.finish(), store.applied);
  await store.flush();
  return { lost: { ...dropped, outputs, logs }, detached };
}

/**
 * Marks the attempts whose logs or outputs are lost. Final jobs are not in memory, so all jobs are changed in the
 * database.
 * @returns the counts of these attempts, and the freed bytes by project
 */
async function settleAttempts(store: StateStore, lost: LostContent) {
  const total = { outputs: 0, logs: 0, freed: new Map<string, ProjectStoredBytes>() };
  let records: StateRecord[] = [];
  const settle = async (job: Job, attempt: EndedAttempt): Promise<EndedAttempt> => {
    const { outputs, outputsLost, logBytes = 0, logLost, silent, startedAt } = attempt;
    const hadLog = logBytes > 0 || (startedAt !== null && !silent && !logLost);
    const lacksLog = hadLog && !(await keepsLog(job, attempt));
    const tree = outputs === undefined || outputsLost ? [] : [{ content: 'tree', digest: outputs.rootDigest } as const];
    const lacksOutputs = await lost.hasAny(tree);
    if (!lacksLog && !lacksOutputs) return attempt;
    total.logs += Number(lacksLog);
    total.outputs += Number(lacksOutputs);
    const log = lacksLog && ({ logLost: true, ...(logBytes > 0 && { logBytes: 0 }) } as const);
    return { ...attempt, ...log, ...(lacksOutputs && { outputsLost: true }) };
  };
  const keepsLog = async ({ id }: Job, { attempt }: { readonly attempt: number }): Promise<boolean> => {
    let isKept = false;
    for (const key of [logKey(id, attempt), copiedLogKey(id, attempt)]) {
      const value = await store.get('log', key);
      if (await lost.hasAny(contentOf([], { table: 'log', key, value })))
        records.push({ table: 'log', key, value: null });
      else isKept ||= value !== null;
    }
    return isKept;
  };
  const settleJob = async (job: Job): Promise<void> => {
    if (isLive(job)) await keepsLog(job, job.current);
    const past: EndedAttempt[] = [];
    for (const attempt of job.past) past.push(await settle(job, attempt));
    if (past.some((attempt, at) => attempt !== job.past[at])) {
      records.push({ table: 'job', key: job.id, value: { ...job, past } });
      const before = storedBy(job.past);
      const after = storedBy(past);
      const freed = { files: before.files - after.files, logs: before.logs - after.logs };
      total.freed.set(job.plan.project, addStoredBytes(total.freed.get(job.plan.project) ?? NOTHING_STORED, freed));
    }
    if (records.length >= RECORDS_PER_WRITE) await write();
  };
  const write = async (): Promise<void> => {
    const full = records;
    records = [];
    await store.write(full, store.applied);
  };
  await Readable.from(store.jobs(null)).forEach(settleJob, { concurrency: JOBS_AT_ONCE });
  await write();
  return total;
}
