import { useEffect, useState } from 'preact/hooks';
import { wordMatcher } from '../../../base/primitives/text/index.js';
import { number } from '../data/format.js';
import { useParam } from '../shell/router.js';
import { Icon } from './icon.js';

const TYPING_MS = 150;

/** The value, once it has stopped changing. */
export function useSettled<T>(value: T, afterMs = TYPING_MS): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), afterMs);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

/** What the page's `Filter` holds. */
export function useFilter(): string {
  return useSettled(useParam('q')[0]);
}

/** Whether the texts have all words of the filter, as on the masters. */
export function matches(filter: string, ...texts: string[]): boolean {
  return wordMatcher(filter)(...texts);
}

export function Filter({ label }: { label: string }) {
  const [value, set] = useParam('q');
  return (
    <label class="filter">
      <Icon name="search" />
      <input
        type="search"
        maxLength={200}
        aria-label={label}
        placeholder={label}
        value={value}
        onInput={(event) => set(event.currentTarget.value)}
      />
    </label>
  );
}

interface ChoiceProps {
  readonly label: string;
  readonly options: readonly (readonly [value: string, label: string, count?: number])[];
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function Choice({ label, options, value, onChange }: ChoiceProps) {
  return (
    <div class="choice" role="group" aria-label={label}>
      {options.map(([option, text, count]) => (
        <button aria-pressed={option === value} onClick={() => onChange(option)}>
          {text} {count !== undefined && <span class="count">{number(count)}</span>}
        </button>
      ))}
    </div>
  );
}

export function Toggle({
  label,
  value,
  onChange,
}: {
  label: string;
  value: boolean;
  onChange: (value: boolean) => void;
}) {
  return (
    <label class="toggle">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}
