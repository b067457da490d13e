/** The most hosts on one line of HAProxy's configuration, which allows 64 words in a line. */
export const HOSTS_PER_LINE = 40;

export function quoted(text: string): string {
  return `'${text.replaceAll("'", `'"'"'`)}'`;
}
