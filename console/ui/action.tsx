import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { refreshAll } from '../api/changes.ts';
import { Command } from './command.tsx';
import { Problem } from './problem.tsx';

/** The text of each field of the form, by its name. A checkbox that is off has none. */
export type FormValues = Readonly<Record<string, string | undefined>>;

export interface ActionProps {
  /** The text of the button that opens the dialog. */
  readonly label: string;
  /** The title of the dialog, and the text of the button that confirms. The default is the label. */
  readonly title?: string;
  readonly kind?: 'primary' | 'danger' | 'quiet';
  /** The equivalent command for a terminal. It must not contain a secret. */
  readonly command: string | ((values: FormValues) => string);
  /** Makes the change. A returned element, such as a new token, replaces the form. Otherwise the dialog closes. */
  readonly run: (values: FormValues) => Promise<VNode | void>;
  /** The explanation of what will happen, and the fields of the form. */
  readonly children?: ComponentChildren;
}

/** Shows a button that opens a confirmation dialog for a change. The dialog also shows the equivalent command. */
export function Action(props: ActionProps): VNode {
  // The props are frozen when the dialog opens, so that live updates of the page change neither its fields nor its
  // effect.
  const [opened, setOpened] = useState<ActionProps | null>(null);
  return (
    <>
      <button type="button" class={props.kind} onClick={() => setOpened(props)}>
        {props.label}
      </button>
      {opened && <ActionDialog {...opened} onClose={() => setOpened(null)} />}
    </>
  );
}

function ActionDialog(props: ActionProps & { readonly onClose: () => void }): VNode {
  const { label, title = label, kind, command, run, children, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const form = useRef<HTMLFormElement>(null);
  const heading = useId();
  const [values, setValues] = useState<FormValues>({});
  const [outcome, setOutcome] = useState<{ isRunning?: true; error?: unknown; result?: VNode }>({});
  const read = (): FormValues => Object.fromEntries(new FormData(form.current ?? undefined)) as FormValues;
  useLayoutEffect(() => {
    dialog.current?.showModal();
    setValues(read());
  }, []);

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setOutcome({ isRunning: true });
    try {
      const result = await run(read());
      if (result === undefined) dialog.current?.close();
      else setOutcome({ result });
    } catch (error) {
      setOutcome({ error });
    }
    refreshAll();
  };

  return (
    <dialog ref={dialog} aria-labelledby={heading} onClose={onClose}>
      <form ref={form} class="stack" onSubmit={(event) => void submit(event)} onInput={() => setValues(read())}>
        <h2 id={heading}>{title}</h2>
        {outcome.result ?? (
          <>
            {children}
            <Command text={typeof command === 'string' ? command : command(values)} />
          </>
        )}
        {outcome.error !== undefined && <Problem error={outcome.error} />}
        <div class="actions">
          <button type="button" onClick={() => dialog.current?.close()}>
            Close
          </button>
          {outcome.result === undefined && (
            <button type="submit" class={kind === 'danger' ? 'primary danger' : 'primary'} disabled={outcome.isRunning}>
              {title}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

interface FieldProps {
  readonly title: string;
  readonly hint?: string;
  /** An `input`, `select` or `textarea` with a `name`. */
  readonly children: ComponentChildren;
}

export function Field({ title, hint, children }: FieldProps): VNode {
  return (
    <label class="field">
      <span>{title}</span>
      {children}
      {hint !== undefined && <small>{hint}</small>}
    </label>
  );
}
