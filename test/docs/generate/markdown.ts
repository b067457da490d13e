/** A table without padding, so that a changed cell changes one line. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [header, header.map(() => '---'), ...rows].map(line).join('\n');
}

export function code(text: string): string {
  return `\`${text}\``;
}

/** Text from the code, with placeholders such as `<dataDir>` kept from being read as HTML. */
export function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|</g, (match) => (match === '<' ? '\\<' : match));
}
