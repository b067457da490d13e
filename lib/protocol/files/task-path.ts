/** The place of a task's input or output in the sandbox. `./a` and `a/` mean `a`, but stay its name in specs and results. */
export function plainPath(given: string): string {
  return given.replace(/^\.\/|\/$/g, '');
}
