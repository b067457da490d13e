import { useEffect, useState } from 'preact/hooks';
import { Prose } from '../components/basics.js';
import { Logo } from '../components/icon.js';
import { Notice } from '../components/page.js';
import { link, switchToken } from '../data/connection.js';
import { sentence } from '../data/format.js';
import { token } from '../data/http.js';
import { ObservableValue, useStore } from '../data/store.js';

/** The masters take 16 KiB of headers, and the browser sends some of its own. */
const MAX_TOKEN_LENGTH = 15_000;

/** The login is shown although no master has refused the caller. */
export const signingIn = new ObservableValue(false);

/** Shows the login until a master says that it serves callers without a token. */
export async function signOut(): Promise<void> {
  signingIn.set(true);
  await switchToken('');
  if (token.value === '' && link.value.kind === 'live') signingIn.set(false);
}

export function Login() {
  const connection = useStore(link);
  const [fault, setFault] = useState('');
  const hasToken = useStore(token) !== '';
  useEffect(() => void (document.title = 'Sign in · Tepui'), []);
  const error = connection.kind === 'refused' ? connection.error : null;
  // No token opens a listener that is closed by its configuration.
  const closed = error?.code === 'PERMISSION_DENIED' && !hasToken;
  const message = fault || (error !== null && (hasToken || closed) ? sentence(error.message) : '');
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const text = (new FormData(form).get('token') as string).trim();
    if (!/^[!-~]+$/.test(text)) return setFault('A token has no spaces or accented letters. Paste it again.');
    if (text.length > MAX_TOKEN_LENGTH)
      return setFault(
        'This token is too long for a request. If it is a JWT, have its issuer list fewer groups.',
      );
    setFault('');
    await switchToken(text);
    if (link.value.kind === 'lost') setFault('No master answers.');
    if (link.value.kind === 'live') signingIn.set(false);
  };
  return (
    <main class="login">
      <form
        class="card"
        onSubmit={(event) => {
          event.preventDefault();
          void submit(event.currentTarget);
        }}
      >
        <Logo />
        <h1>{closed ? 'This master is closed' : 'Sign in to Tepui'}</h1>
        <div role="alert" hidden={message === ''}>
          <Notice tone="bad">
            <Prose text={message} />
          </Notice>
        </div>
        {!closed && (
          <>
            <label class="field">
              Token
              <input name="token" type="password" required autoFocus autoComplete="current-password" />
            </label>
            <button class="button primary">Sign in</button>
            {(error === null || hasToken) && (
              <button
                type="button"
                class="button"
                onClick={() => void switchToken('').then(() => signingIn.set(false))}
              >
                Cancel
              </button>
            )}
            <p class="muted">
              <code>tepui tokens create</code> makes a token. With OpenID Connect, paste your JWT. This tab
              keeps it until you close the tab or sign out.
            </p>
          </>
        )}
      </form>
    </main>
  );
}
