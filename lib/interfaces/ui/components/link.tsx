import type { ComponentChildren } from 'preact';
import { useCan } from '../data/identity.js';

/** The masters refuse these pages to a caller without the action of their name, such as `agent.read`. */
const GUARDED = /^#\/(agent|framework|job|role|service|task)s\b/;

/** A link to a page about another kind of thing. It is plain text for a caller who would be refused there. */
export function Link({ to, title, children }: { to: string; title?: string; children: ComponentChildren }) {
  const can = useCan();
  const kind = GUARDED.exec(to)?.[1];
  return kind === undefined || can(`${kind}.read`) ? (
    <a href={to} title={title}>
      {children}
    </a>
  ) : (
    <span title={title}>{children}</span>
  );
}

/** A link to the logs of a task, for a caller who may read some task's logs. */
export function LogsLink({ to }: { to: string }) {
  const can = useCan();
  if (!can('task.read') || !can('sandbox.read')) return null;
  return (
    <a class="link" href={to}>
      Logs
    </a>
  );
}
