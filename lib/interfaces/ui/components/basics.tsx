import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { formatAge } from '../../../base/primitives/text/index.js';
import { dateTime, percent, withoutCliHints, words } from '../data/format.js';
import { ObservableValue, useStore } from '../data/store.js';
import { Icon } from './icon.js';
import { Link } from './link.js';

export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'quiet';

const STATES: Readonly<Record<Tone, string>> = {
  good: 'running ready connected healthy leader succeeded complete deployed registered good ok',
  busy: 'starting staging preparing prepared deploying not-ready queued waiting awaiting-promotion learner candidate recovering watched',
  warn: 'killing stopping deleting draining drained shutting-down deactivated disconnected degraded missed warning unknown restarting maintenance job-failed overdue inconsistent',
  bad: 'failed down lost error dropped gone gone_by_operator unreachable unhealthy critical crash-looping',
  quiet: '',
};

export function toneOf(state: string): Tone {
  const name = state.replace(/^TASK_/, '').toLowerCase();
  return (Object.keys(STATES) as Tone[]).find((tone) => STATES[tone].split(' ').includes(name)) ?? 'quiet';
}

export function State({ of, tone = toneOf(of) }: { of: string; tone?: Tone }) {
  return <span class={`state ${tone}`}>{words(of)}</span>;
}

export function Bar({ share, tone }: { share: number; tone?: Tone }) {
  const width = `${Math.min(100, share * 100) || 0}%`;
  return (
    <span class={`bar ${tone ?? (share > 0.9 ? 'warn' : '')}`} aria-hidden="true">
      {share > 0 && <span style={{ width }} />}
    </span>
  );
}

/** A part of a whole, as a bar and in words. */
export function Meter({
  used,
  total,
  format,
}: {
  used: number;
  total: number;
  format: (value: number) => string;
}) {
  return (
    <span class="meter">
      <span class="meter-text">
        <span>
          {format(used)} <span class="muted">of {format(total)}</span>
        </span>
        {total > 0 && <span class="muted share">{percent(used / total)}</span>}
      </span>
      <Bar share={used / total} />
    </span>
  );
}

const now = new ObservableValue(Date.now());
setInterval(() => now.set(Date.now()), 1000);

export function Ago({ ms }: { ms: number }) {
  useStore(now);
  if (ms === 0) return <None />;
  const ageMs = Date.now() - ms;
  const text =
    Math.abs(ageMs) < 1000 ? 'now' : ageMs > 0 ? `${formatAge(ageMs)} ago` : `in ${formatAge(-ageMs)}`;
  return <time title={dateTime(ms)}>{text}</time>;
}

/** A message of the cluster, which puts commands and keys in backticks. */
export function Prose({ text }: { text: string }) {
  return (
    <>
      {withoutCliHints(text)
        .split(/`([^`]+)`/)
        .map((part, i) => (i % 2 === 0 ? part : <code>{part}</code>))}
    </>
  );
}

export function None() {
  return <span class="muted">–</span>;
}

/** Text to paste elsewhere, such as an id or a command. */
export function Copyable({ text }: { text: string }) {
  const [copied, setCopied] = useState(false);
  const copy = (): void =>
    void navigator.clipboard.writeText(text).then(
      () => setCopied(true),
      () => {},
    );
  return (
    <span class="copyable">
      <code>{text}</code>
      {isSecureContext && (
        <button
          class="icon-button"
          aria-label={copied ? 'Copied' : 'Copy'}
          onClick={copy}
          onBlur={() => setCopied(false)}
        >
          <Icon name={copied ? 'check' : 'copy'} />
        </button>
      )}
    </span>
  );
}

export type Fact = readonly [name: string, value: ComponentChildren];

/** Facts without a value are left out. `wide` gives each a line of its own. */
export function Facts({ of, wide = false }: { of: readonly Fact[]; wide?: boolean }) {
  const known = of.filter(
    ([, value]) => value !== '' && value !== false && value !== undefined && value !== null,
  );
  return (
    <dl class={wide ? 'facts rows' : 'facts'} hidden={known.length === 0}>
      {known.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Tags({ of }: { of: readonly string[] }) {
  return (
    <span class="tags">
      {of.map((text) => (
        <code>{text}</code>
      ))}
    </span>
  );
}

/** A table cell with a link, and a detail below it. */
export function Named({ to, name, detail = '' }: { to: string; name: string; detail?: string }) {
  return (
    <span class="named">
      <Link to={to} title={name}>
        {name || detail || '(no name)'}
      </Link>
      {name !== '' && detail !== '' && detail !== name && <small title={detail}>{detail}</small>}
    </span>
  );
}
