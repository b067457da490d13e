import { formatSize } from '../../../base/primitives/text/index.js';

const NUMBER = new Intl.NumberFormat('en-US', { maximumFractionDigits: 2 });
const DATE_TIME = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
const MOMENT = new Intl.DateTimeFormat(undefined, {
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

export const moment = (ms: number): string => MOMENT.format(ms);
export const number = (value: number): string => NUMBER.format(value);
export const dateTime = (ms: number): string => (ms < 8.64e15 ? DATE_TIME.format(ms) : 'never');

export function plural(count: number, noun: string): string {
  return `${number(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export const megabytes = (count: number): string => (count === 0 ? '0 MB' : formatSize(count * 2 ** 20));

export function percent(share: number): string {
  return share > 0 && share < 0.005 ? '<1%' : `${Math.round(share * 100)}%`;
}

/** The state of a task for people. Mesos calls a task killed even if its command had failed before the kill. */
export function taskState({ state, phase }: { readonly state: string; readonly phase: string }): string {
  return state === 'TASK_KILLED' && phase === 'failed' ? 'TASK_FAILED' : state;
}

/** `TASK_GONE_BY_OPERATOR` and `gone-by-operator` are "Gone by operator". */
export function words(name: string): string {
  return sentence(
    name
      .replace(/^(TASK|REASON)_/, '')
      .replaceAll(/[_-]/g, ' ')
      .toLowerCase(),
  );
}

/** Capitalizes the first word, unless it looks like an id. */
export function sentence(text: string): string {
  return text.replace(/^[a-z](?=[a-z]*( |$))/, (letter) => letter.toUpperCase());
}

/** A message of the cluster as a whole sentence. */
export function message(text: string): string {
  return text === '' || /[.!?]$/.test(text) ? sentence(text) : `${sentence(text)}.`;
}

/** Removes the hints of the form "(CLI: --flag)" from a message of the cluster, since a page has no flags. */
export function withoutCliHints(text: string): string {
  return text.replaceAll(/ \(CLI: --[^()]*\)/g, '');
}

/** Formats an amount of the resource of this name. */
export function amount(name: string, value: number): string {
  return name === 'mem' || name === 'disk' ? megabytes(value) : number(value);
}
