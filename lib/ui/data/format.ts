const NUMBER = new Intl.NumberFormat('en-US', { maximumFractionDigits: 2 });
const SHORT = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });
const DATE_TIME = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' });

export const number = (value: number): string => NUMBER.format(value);
export const dateTime = (ms: number): string => (ms < 8.64e15 ? DATE_TIME.format(ms) : 'never');

export function plural(count: number, noun: string): string {
  return `${number(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** In Mesos's units: a MB is 2^20 bytes. */
export function bytes(count: number): string {
  const power = Math.max(0, Math.min(5, Math.floor(Math.log2(count) / 10)));
  return `${SHORT.format(count / 1024 ** power)} ${['B', 'KB', 'MB', 'GB', 'TB', 'PB'][power]}`;
}

export const megabytes = (count: number): string => (count === 0 ? '0 MB' : bytes(count * 2 ** 20));

export function percent(share: number): string {
  return share > 0 && share < 0.005 ? '<1%' : `${Math.round(share * 100)}%`;
}

export function duration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Math.floor(seconds / 3600)} h`
    : `${number(Math.floor(seconds / 86_400))} days`;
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

/** Formats an amount of the resource of this name. */
export function amount(name: string, value: number): string {
  return name === 'mem' || name === 'disk' ? megabytes(value) : number(value);
}
