import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Prose } from '../../components/basics.js';
import { Changes } from '../../components/changes.js';
import { Chunk } from '../../components/chunk.js';
import { useSettled } from '../../components/controls.js';
import { Card, Loaded, Notice, Page, Problem } from '../../components/page.js';
import { call } from '../../data/connection.js';
import { withoutCliHints } from '../../data/format.js';
import { asApiError, type ApiError, type api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { ONCE, useLoad, useQuery } from '../../data/query.js';
import { review, type OriginalSpec, type Review } from '../../data/review.js';
import type { Editor, mountEditor } from '../../editor/editor.js';
import { href } from '../../shell/router.js';
import { drafts, type EditorDraft } from './drafts.js';
import { ConfirmPlan } from './plan.js';

type Kind = 'service' | 'job';

const TYPING_MS = 400;

const EXAMPLES: Readonly<Record<Kind, string>> = {
  service: 'name: hello\ncommand: while true; do date; sleep 5; done\ninstances: 1\ncpus: 0.1\nmem: 64M\n',
  job: 'kind: job\nname: nightly\nschedule: "0 3 * * *"\ncommand: echo done\n',
};

async function readDraft(kind: Kind, name: string | undefined): Promise<EditorDraft> {
  if (name === undefined) return { text: EXAMPLES[kind], pristine: EXAMPLES[kind], original: null };
  const { yaml, json } = await call('Specs/Format', { kind, name });
  return { text: yaml, pristine: yaml, original: { kind, name, json } };
}

/** Without a name it makes a new service or job. */
export function EditorPage({ kind, name }: { kind: Kind; name?: string }) {
  const section = `${kind}s`;
  const key = name === undefined ? kind : `${kind} ${name}`;
  const allowed = useCan()(`${kind}.write`);
  const query = useLoad(allowed ? key : null, async () => drafts.get(key) ?? readDraft(kind, name), ONCE);
  const trail = [[kind === 'job' ? 'Jobs' : 'Services', href(section)] as const];
  return (
    <Page
      title={name === undefined ? `New ${kind}` : `Edit ${name}`}
      trail={name === undefined ? trail : [...trail, [name, href(section, name)]]}
    >
      {allowed ? (
        <Loaded query={query}>
          {(first) => (
            <Chunk load={() => import('../../editor/editor.js')}>
              {({ mountEditor: mount }) => (
                <Form id={key} first={first} mount={mount} reread={() => readDraft(kind, name)} />
              )}
            </Chunk>
          )}
        </Loaded>
      ) : (
        <Notice tone="warn">Your token may not change {section}.</Notice>
      )}
    </Page>
  );
}

interface FormProps {
  readonly id: string;
  readonly first: EditorDraft;
  readonly mount: typeof mountEditor;
  readonly reread: () => Promise<EditorDraft>;
}

function Form({ id, first, mount, reread }: FormProps) {
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor>(null);
  const [draft, setDraft] = useState(first);
  const [outcome, setOutcome] = useState<(Review & { readonly text: string }) | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const [busy, setBusy] = useState(false);
  const { text, original } = draft;
  useLayoutEffect(() => {
    editor.current = mount(host.current!, text, (typed) => setDraft((last) => ({ ...last, text: typed })));
    return () => editor.current!.destroy();
  }, []);
  useLayoutEffect(() => drafts.keep(id, draft), [draft]);
  const schemas = useQuery('Specs/GetSchemas', {}, ONCE).data;
  useEffect(() => void (schemas && editor.current!.setSchemas(schemas)), [schemas]);
  const settled = useSettled(text, TYPING_MS);
  const parsed = useQuery('Specs/Parse', { text: settled, skip_images: true }, ONCE);
  const reviewed = outcome?.text === text ? outcome : null;
  const problems = (reviewed ?? parsed.data)?.problems;
  useEffect(
    () =>
      editor.current!.mark(
        (problems ?? []).map((one) => ({ ...one, message: withoutCliHints(one.message) })),
      ),
    [problems],
  );

  const attempt = (work: () => Promise<void>): void => {
    if (busy) return;
    setBusy(true);
    setError(null);
    work()
      .catch((thrown: unknown) => setError(asApiError(thrown)))
      .finally(() => setBusy(false));
  };
  const check = (base: OriginalSpec | null): void =>
    attempt(async () => {
      setDraft((last) => ({ ...last, original: base }));
      setOutcome({ ...(await review(text, base)), text });
    });
  const discard = (): void =>
    attempt(async () => {
      const fresh = await reread();
      editor.current!.setText(fresh.text);
      setDraft(fresh);
      setOutcome(null);
    });
  const conflict = outcome?.conflict;
  const failure = error ?? parsed.error;
  return (
    <>
      <Card flush>
        <div class="toolbar">
          <span class="muted">
            <Prose text="Specs or a Compose file, as for `tepui apply`. Ctrl-Space completes. Keys that name local files work only there." />
          </span>
          <div class="actions">
            <button class="button" disabled={text === draft.pristine} onClick={discard}>
              Discard
            </button>
            <button class="button primary" aria-disabled={busy} onClick={() => check(original)}>
              Review
            </button>
          </div>
        </div>
        {failure && <Problem error={failure} />}
        {conflict !== undefined && original !== null && (
          <Conflict
            original={original}
            now={conflict}
            onDiscard={discard}
            onOverwrite={() => check({ ...original, json: conflict })}
          />
        )}
        <div ref={host} class="editor" />
        <Problems of={problems ?? []} onChoose={(line) => editor.current!.goTo(line)} />
      </Card>
      {reviewed?.plan && (
        <ConfirmPlan
          plan={reviewed.plan}
          warnings={reviewed.problems}
          original={original}
          onApplied={() => drafts.drop(id)}
          onClose={() => setOutcome({ text, problems: reviewed.problems })}
        />
      )}
    </>
  );
}

interface ConflictProps {
  readonly original: OriginalSpec;
  readonly now: string;
  readonly onDiscard: () => void;
  readonly onOverwrite: () => void;
}

function Conflict({ original, now, onDiscard, onOverwrite }: ConflictProps) {
  return (
    <div class="problem conflict" role="alert">
      <Notice tone="warn">
        <p>
          <strong>
            {original.name} was {now === '' ? 'removed' : 'changed'} since you began to edit it.
          </strong>{' '}
          {now === '' ? 'Your text would create it again.' : 'Your text may undo this:'}
        </p>
        {now !== '' && <Changes from={original.json} to={now} />}
        <div class="actions">
          {now !== '' && (
            <button class="button small" onClick={onDiscard}>
              Start again from the current spec
            </button>
          )}
          <button class="button small" onClick={onOverwrite}>
            Review my text anyway
          </button>
        </div>
      </Notice>
    </div>
  );
}

function Problems({ of, onChoose }: { of: readonly api.TextProblem[]; onChoose: (line: number) => void }) {
  return (
    <ul class="text-problems" aria-label="Problems" aria-live="polite">
      {of.map(({ line, message, warning }) => (
        <li class={warning ? 'warn' : 'bad'}>
          <button onClick={() => onChoose(line)}>
            <strong>
              {warning ? 'Warning' : 'Error'}
              {line > 0 && ` in line ${line}`}:
            </strong>{' '}
            <Prose text={message} />
          </button>
        </li>
      ))}
    </ul>
  );
}
