/** Returns the sandbox path of an input or output, such as `a` for `./a` or `a/`. Specs and results keep the user's spelling. */
export function plainPath(given: string): string {
  return given.replace(/^\.\/|\/$/g, '');
}
