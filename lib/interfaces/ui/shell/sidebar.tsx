import { Icon } from '../components/icon.js';
import { link, status } from '../data/connection.js';
import { token } from '../data/http.js';
import { identity, useCan } from '../data/identity.js';
import { useStore } from '../data/store.js';
import { signOut, signingIn } from './login.js';
import { href } from './router.js';
import { SECTIONS } from './sections.js';
import { dark, toggleTheme } from './theme.js';

export function Sidebar({ current, onNavigate }: { current: string; onNavigate: () => void }) {
  const can = useCan();
  const sections = SECTIONS.filter(({ action }) => can(action));
  const isDark = useStore(dark);
  return (
    <div class="sidebar">
      <nav aria-label="Pages">
        {[...new Set(sections.map(({ group }) => group))].map((name) => (
          <div role="group" aria-label={name || undefined}>
            {name !== '' && <p aria-hidden="true">{name}</p>}
            {sections
              .filter(({ group }) => group === name)
              .map(({ path, title, icon }) => (
                <a
                  href={href(path)}
                  aria-current={path === current ? 'page' : undefined}
                  onClick={onNavigate}
                >
                  <Icon name={icon} /> {title}
                </a>
              ))}
          </div>
        ))}
      </nav>
      <svg class="ridge" viewBox="0 0 224 56" preserveAspectRatio="none" aria-hidden="true">
        <path d="M0 56V30h34l3 2h21l2 11 18 8h14l12-9 2-22h20l4-3h48l3 4h22l2 20 19 8v7z" />
      </svg>
      <div class="sidebar-foot">
        <Account />
        <div>
          <Connection />
          <button
            class="icon-button"
            aria-label={isDark ? 'Use the light theme' : 'Use the dark theme'}
            onClick={toggleTheme}
          >
            <Icon name={isDark ? 'light' : 'dark'} />
          </button>
        </div>
      </div>
    </div>
  );
}

function Account() {
  const caller = useStore(identity);
  if (caller === null || caller.mode === 'off') return null;
  return (
    <div>
      <strong>{caller.principal || 'Not signed in'}</strong>
      {token.value === '' ? (
        <button class="text-button" onClick={() => signingIn.set(true)}>
          Sign in
        </button>
      ) : (
        <button class="text-button" onClick={() => void signOut()}>
          Sign out
        </button>
      )}
    </div>
  );
}

function Connection() {
  const { kind } = useStore(link);
  const reply = useStore(status);
  if (kind !== 'live' || reply === null)
    return <span class="pulse bad">{kind === 'lost' ? 'No connection' : 'Connecting'}</span>;
  return (
    <span class={`pulse ${reply.trouble === '' ? 'good' : 'warn'}`}>
      {reply.trouble === '' ? 'Live from' : 'Last state of'} {reply.self?.id}
    </span>
  );
}
