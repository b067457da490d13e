/** Stands for a value that is not shown. */
export const HIDDEN_VALUE = '(hidden)';
