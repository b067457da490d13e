import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { changed } from '../data/connection.js';
import { message } from '../data/format.js';
import { asApiError, type ApiError } from '../data/http.js';
import { ONCE, useLoad } from '../data/query.js';
import { ObservableValue } from '../data/store.js';
import { Prose } from './basics.js';
import { Loaded, Notice } from './page.js';

/** The outcome of the last action. */
export const toast = new ObservableValue<{ readonly text: string } | null>(null);

interface ActionProps {
  readonly label: string;
  readonly question: string;
  readonly done?: string;
  readonly danger?: boolean;
  readonly small?: boolean;
  /** For a dialog with much to read. */
  readonly wide?: boolean;
  /** Gets the values of the inputs among the children. A text that it resolves with is shown after `done`. */
  readonly run: (form: FormData) => Promise<unknown>;
  /** Asks the masters what would happen. The action cannot be confirmed until that is shown. */
  readonly plan?: (signal: AbortSignal) => Promise<string[] | VNode>;
  /** What will happen, and any inputs. */
  readonly children?: ComponentChildren;
}

/** A button that changes the cluster after a confirmation. */
export function Action(props: ActionProps) {
  const [asking, setAsking] = useState(false);
  return (
    <>
      <button
        class={`button ${props.danger === true ? 'danger' : ''} ${props.small === true ? 'small' : ''}`}
        onClick={() => setAsking(true)}
      >
        {props.label}
      </button>
      {asking && <Confirm {...props} onClose={() => setAsking(false)} />}
    </>
  );
}

export function Confirm({
  label,
  question,
  done,
  danger,
  wide,
  run,
  plan,
  children,
  onClose,
}: ActionProps & { onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useId();
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError | null>(null);
  const effects = useLoad(plan ? 'plan' : null, (signal) => plan!(signal), ONCE);
  const isReady = !busy && (plan === undefined || effects.data !== null);
  useLayoutEffect(() => dialog.current!.showModal(), []);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    setBusy(true);
    try {
      const remark = await run(new FormData(form));
      toast.set({ text: [done, remark].filter((one) => typeof one === 'string').join(' ') });
      dialog.current?.close();
    } catch (thrown) {
      setError(asApiError(thrown));
    }
    setBusy(false);
    changed();
  };
  return (
    <dialog
      ref={dialog}
      class={wide === true ? 'confirm wide' : 'confirm'}
      aria-labelledby={title}
      onClose={onClose}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (isReady) void submit(event.currentTarget);
        }}
      >
        <h2 id={title}>{question}</h2>
        {children}
        {plan && (
          <Loaded query={effects}>
            {(effect) =>
              !Array.isArray(effect) ? (
                effect
              ) : (
                <ul class="evidence">
                  {effect.map((line) => (
                    <li>
                      <Prose text={message(line)} />
                    </li>
                  ))}
                </ul>
              )
            }
          </Loaded>
        )}
        {error && (
          <div role="alert">
            <Notice tone="bad">
              <p>
                <Prose text={message(error.message)} />
              </p>
              <p>
                {error.outcomeUnknown
                  ? 'The change may have been made. Look before you try again.'
                  : 'Nothing was changed.'}
              </p>
            </Notice>
          </div>
        )}
        <div class="actions">
          <button type="button" class="button" onClick={() => dialog.current!.close()}>
            {busy ? 'Close' : 'Cancel'}
          </button>
          <button class={`button primary ${danger === true ? 'danger' : ''}`} aria-disabled={!isReady}>
            {label}
          </button>
        </div>
      </form>
    </dialog>
  );
}

export function NumberField({
  label,
  name,
  value,
  max,
}: {
  label: string;
  name: string;
  value?: number;
  max: number;
}) {
  // The first value only: a refresh of the page must not overwrite what is being typed.
  const [initial] = useState(value);
  return (
    <label class="field">
      {label}
      <input
        type="number"
        name={name}
        min={0}
        max={max}
        required={value !== undefined}
        defaultValue={initial ?? ''}
      />
    </label>
  );
}
