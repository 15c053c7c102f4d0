import type { ComponentChildren, VNode } from 'preact';
import { quote } from '../../../src/base/text.ts';
import { changeIfCurrent, type ChangeCondition, isStaleChange } from '../../api/conditional-change.ts';
import { Action, type ActionProps, Field, type FormValues } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { flagsOf, type GivenSettings, type FormSetting } from './setting.ts';

/**
 * The number of tries of a save. A conditional save fails if someone changes another field, or if a schedule fires,
 * between the read and the save.
 */
const SAVE_TRIES = 5;

interface FormActionProps extends Pick<ActionProps, 'label' | 'title' | 'kind' | 'children'> {
  readonly settings: readonly FormSetting[];
  /** Returns the words after `quorate` in the equivalent command. */
  readonly words: (flags: readonly string[], given: GivenSettings) => readonly string[];
  /** The flag of the setting that the command reads from its standard input. */
  readonly input?: string;
  /** Reads the edited object's settings again. If this is set, `run` gets only the fields that the user changed. */
  readonly current?: () => Promise<{ readonly settings: readonly FormSetting[]; readonly index: number | null }>;
  /** Makes the change. `condition` requires the object to be unchanged since `current`, or new without `current`. */
  readonly run: (given: GivenSettings, condition: ChangeCondition) => Promise<VNode | void>;
}

/** Shows an action whose fields and command both follow from a list of settings. */
export function FormAction({ settings, words, input, current, run, children, ...button }: FormActionProps): VNode {
  const givenIn = (values: FormValues): GivenSettings =>
    Object.fromEntries(
      settings.flatMap(({ flag, value = '', whenEmpty = '' }) => {
        const text = values[flag]?.trim() ?? value;
        return text === (current === undefined ? '' : value) ? [] : [[flag, text || whenEmpty]];
      }),
    );
  const command = (values: FormValues): string => {
    const given = givenIn(values);
    const piped = input === undefined ? undefined : given[input];
    const line = commandLine(words(flagsOf(settings, given), given));
    return piped === undefined ? line : `printf %s ${quote(piped.replaceAll(/\n\s*/g, ' '))} | ${line}`;
  };
  const submit = async (values: FormValues): Promise<VNode | void> => {
    const given = givenIn(values);
    const save = (condition: ChangeCondition): Promise<VNode | void> => run(given, condition);
    if (current === undefined) return changeIfCurrent(null, save);
    if (Object.keys(given).length === 0) return undefined;
    for (let tries = 1; ; tries += 1) {
      const now = await current();
      refuseConflict(settings, now.settings, given);
      try {
        return await changeIfCurrent(now.index, save);
      } catch (error) {
        if (!isStaleChange(error) || tries === SAVE_TRIES) throw error;
      }
    }
  };
  return (
    <Action {...button} command={command} run={submit}>
      {children}
      <Fields settings={settings} />
    </Action>
  );
}

function refuseConflict(seen: readonly FormSetting[], now: readonly FormSetting[], given: GivenSettings): void {
  const other = now.find(({ flag, value }, at) => flag in given && value !== seen[at]?.value && value !== given[flag]);
  if (other === undefined) return;
  throw new Error(`Someone else has changed "${other.title}". Nothing was saved. Close this dialog and open it again.`);
}

function Fields({ settings }: { readonly settings: readonly FormSetting[] }): VNode {
  const groups = [...Map.groupBy(settings, ({ heading }) => heading)];
  return (
    <>
      {groups.map(([heading, ofHeading]) => {
        const fields = <div class="setting-fields">{ofHeading.map(fieldOf)}</div>;
        return folded(heading, ofHeading, fields);
      })}
    </>
  );
}

function folded(heading: string | undefined, settings: readonly FormSetting[], fields: VNode): ComponentChildren {
  if (heading === undefined) return fields;
  return (
    <details class="setting-group" open={settings.some(({ value = '' }) => value !== '')}>
      <summary>{heading}</summary>
      {fields}
    </details>
  );
}

function fieldOf({ flag, title, hint, value = '', placeholder, choices, isRequired, kind }: FormSetting): VNode {
  const text = { name: flag, defaultValue: value, placeholder, required: isRequired, spellcheck: false };
  return (
    <Field title={title} {...(hint !== undefined && { hint })}>
      {choices === undefined ? (
        kind === 'long' ? (
          <textarea {...text} rows={Math.min(12, value.split('\n').length + 1)} />
        ) : (
          <input {...text} autocomplete="off" />
        )
      ) : (
        <select name={flag}>
          {choices.map((choice) => (
            <option value={choice} selected={choice === value}>
              {choice || placeholder}
            </option>
          ))}
        </select>
      )}
    </Field>
  );
}
