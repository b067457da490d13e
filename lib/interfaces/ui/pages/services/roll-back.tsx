import { useRef } from 'preact/hooks';
import { Action } from '../../components/action.js';
import { Changes } from '../../components/changes.js';
import { Notice } from '../../components/page.js';
import { call } from '../../data/connection.js';

/** Without `version`, the masters choose one. The service goes back to the version that the dialog has shown. */
export function RollBack({ name, version }: { name: string; version?: number }) {
  const shown = useRef(0);
  const preview = async (signal: AbortSignal) => {
    const reply = await call('Orchestrator/PreviewUndo', { name, version: version ?? 0 }, signal);
    const { before_json: from, after_json: to, grant_warning: warning } = reply;
    shown.current = reply.version;
    return (
      <>
        <p>
          <strong>Version {reply.version}</strong> is deployed again, as a new version.{' '}
          {from === to &&
            'Its spec is the current one, so this only takes back a restart or a newer build of an image.'}
        </p>
        <Changes from={from} to={to} />
        {warning !== undefined && <Notice tone="warn">{warning}</Notice>}
      </>
    );
  };
  const isChosen = version !== undefined;
  return (
    <Action
      wide
      small={isChosen}
      danger={!isChosen}
      label={isChosen ? 'Roll back to this' : 'Roll back'}
      question={isChosen ? `Roll ${name} back to version ${version}?` : `Roll back ${name}?`}
      done={`${name} is rolling back.`}
      plan={preview}
      run={() => call('Orchestrator/UndoService', { name, version: shown.current })}
    />
  );
}
