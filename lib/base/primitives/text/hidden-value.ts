/** Stands for a value that is not shown. */
export const HIDDEN_VALUE = '(hidden)';

/**
 * The label or annotation that lists, as JSON, the others whose values have a variable of Compose in them. It is a label so
 * that it reaches the service's tasks and its entry in the discovery catalogue.
 */
export const FILLED_LABEL = 'compose.filled';

/** Returns the label's value, or a placeholder if `filled`, the value of `FILLED_LABEL`, lists its name. */
export function shownLabel(filled: string | undefined, name: string, value: string): string {
  return filled?.includes(JSON.stringify(name)) === true ? HIDDEN_VALUE : value;
}

export function withHiddenLabels(labels: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const filled = labels[FILLED_LABEL];
  if (filled === undefined) return labels;
  return Object.fromEntries(
    Object.entries(labels).map(([name, value]) => [name, shownLabel(filled, name, value)]),
  );
}
