/** Returns ` --stderr`, with which `tepui logs` shows a program's errors, or nothing if `tty` sends them to stdout. */
export function errorStreamFlag(spec: { readonly tty?: boolean } | null | undefined): string {
  return spec?.tty === true ? '' : ' --stderr';
}
