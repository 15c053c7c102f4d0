import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import type { PoolRequest } from '../../../src/client/resources/machine-clients.ts';
import { client } from '../../api/client.ts';
import { changeIfCurrent, isStaleChange } from '../../api/conditional-change.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { navigate, pathTo } from '../../routing/location.ts';
import { Action, Field, type FormValues } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { Loaded, Problem } from '../../ui/problem.tsx';

/** The largest number of pools that a cluster can have. */
const POOLS = 256;
const EXAMPLE = { driver: { kind: 'local' }, machine: { cpu: 2, memory: '4GiB' }, max: 4, idleTime: '5m' };

export function PoolActions({ pool }: { readonly pool: PoolView }): VNode | null {
  const { name, state, problem } = pool;
  const change = (verb: 'pause' | 'resume', label: string, text: string): VNode => (
    <Action
      label={label}
      command={commandLine(['pool', verb, name])}
      run={async () => {
        await client.pools[verb](name);
      }}
    >
      <p>{text}</p>
    </Action>
  );
  const mayPause = can('runners:write') && state !== 'deleting';
  return (
    <>
      {mayPause &&
        state === 'active' &&
        change('pause', 'Pause', 'The pool starts no more machines. Jobs that need one wait.')}
      {mayPause &&
        (state === 'paused' || problem !== null) &&
        change('resume', 'Resume', 'The pool may start machines again at once.')}
      {can('admin') && state !== 'deleting' && <SetPool pool={pool} />}
      {can('admin') && <DeletePool name={name} />}
    </>
  );
}

/** Shows the button that edits a pool or, if none is given, creates one. */
export function SetPool({ pool }: { readonly pool?: PoolView }): VNode {
  const nameOf = ({ name = '' }: FormValues): string => pool?.name ?? name;
  const run = async (values: FormValues): Promise<void> => {
    const name = nameOf(values);
    await savePool(name, settingsOf(values), Number(values['index']));
    if (pool === undefined) navigate(pathTo(['pools', name]));
  };
  return (
    <Action
      label={pool === undefined ? 'Create pool' : 'Edit'}
      title={pool === undefined ? 'Create pool' : 'Save settings'}
      {...(pool === undefined && { kind: 'primary' })}
      command={(values) => commandLine(['pool', 'set', nameOf(values) || 'NAME', 'settings.json'])}
      run={run}
    >
      {pool === undefined && (
        <Field title="Name" hint="Lower-case letters, digits and hyphens.">
          <input name="name" required />
        </Field>
      )}
      {pool === undefined ? <SettingsField settings={EXAMPLE} index={0} /> : <StoredSettings name={pool.name} />}
      <DryRun nameOf={nameOf} />
    </Action>
  );
}

/**
 * Saves a pool unless someone else has changed or created it in the meantime.
 * @param index The index of the settings that were edited, or 0 for a new pool.
 */
async function savePool(name: string, body: PoolRequest, index: number): Promise<void> {
  const conflict = new Error(
    index === 0
      ? `The pool ${name} exists already. Choose another name, or edit that pool on its page.`
      : 'Someone else has changed this pool. Nothing was saved. Copy your changes, close this dialog and open it again.',
  );
  const { items } = await client.pools.list({ limit: POOLS });
  if ((items.find((one) => one.name === name)?.index ?? 0) !== index) throw conflict;
  try {
    await changeIfCurrent(index, (query) => client.call('PUT /v1/pools/:name', { params: { name }, query, body }));
  } catch (error) {
    throw isStaleChange(error) ? conflict : error;
  }
}

/** Reads a pool's settings again for editing. The page may not have the latest change yet, even the user's own. */
function StoredSettings({ name }: { readonly name: string }): VNode {
  const query = useQuery([name], (signal) => client.call('GET /v1/pools/:name', { params: { name }, signal }));
  return (
    <Loaded query={query}>
      {({ written, settings, index = 0 }) => <SettingsField settings={written ?? settings} index={index} />}
    </Loaded>
  );
}

/** Shows the settings as JSON. The text and the index keep their initial values while the dialog is open. */
function SettingsField(props: { readonly settings: unknown; readonly index: number }): VNode {
  const [{ settings, index }] = useState(props);
  const text = JSON.stringify(settings, null, 2);
  return (
    <Field title="Settings" hint="JSON. The command below reads the same text from settings.json.">
      <textarea name="settings" rows={14} required spellcheck={false} defaultValue={text} />
      <input type="hidden" name="index" value={index} />
    </Field>
  );
}

function DryRun({ nameOf }: { readonly nameOf: (values: FormValues) => string }): VNode {
  const [outcome, setOutcome] = useState<VNode | null>(null);
  const check = async (form: HTMLFormElement | null): Promise<void> => {
    if (form?.reportValidity() !== true) return;
    const values = Object.fromEntries(new FormData(form)) as FormValues;
    setOutcome(<p class="loading">Asking the engine…</p>);
    try {
      const { message } = await client.pools.check(nameOf(values), settingsOf(values));
      setOutcome(
        <p class="notice good" role="status">
          Nothing was changed. The engine reports: {message}
        </p>,
      );
    } catch (error) {
      setOutcome(<Problem error={error} />);
    }
  };
  return (
    <>
      <div class="row">
        <button type="button" onClick={({ currentTarget }) => void check(currentTarget.form)}>
          Dry run
        </button>
        <small>Asks the engine whether it would accept a machine, as --dry-run does.</small>
      </div>
      {outcome}
    </>
  );
}

/** Parses the settings in the form. Checking their fields is left to the server. */
function settingsOf({ settings = '' }: FormValues): PoolRequest {
  try {
    return JSON.parse(settings) as PoolRequest;
  } catch (cause) {
    throw new Error(`The settings are not valid JSON: ${errorMessage(cause)}`, { cause });
  }
}

function DeletePool({ name }: { readonly name: string }): VNode {
  return (
    <Action
      label="Delete"
      title="Delete pool"
      kind="danger"
      command={({ force }) => commandLine(['pool', 'delete', name, ...(force === undefined ? [] : ['--force'])])}
      run={async ({ force }) => {
        await client.pools.delete(name, { force: force !== undefined });
        navigate(pathTo(['pools']));
      }}
    >
      <p>The pool is deleted after its machines have finished their jobs and have been removed.</p>
      <Field
        title="Force"
        hint="Use this only if the pool's engine is gone. The machines are forgotten without being stopped, and their attempts are lost."
      >
        <input type="checkbox" name="force" />
      </Field>
    </Action>
  );
}
