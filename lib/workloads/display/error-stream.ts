/** Returns the flag to append to `tepui logs TASK` to see a program's errors. With `tty`, they are in stdout. */
export function errorStreamFlag(spec: { readonly tty?: boolean } | null | undefined): string {
  return spec?.tty === true ? '' : ' --stderr';
}
