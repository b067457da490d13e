/** Runs a setup step. Any failure gets the code NOT_ISOLATED, because it is the host's fault and not the command's. */
export function step(what: string, action: () => void): void {
  try {
    action();
  } catch (cause) {
    throw Object.assign(new Error(`cannot ${what}: ${(cause as Error).message}`), { code: 'NOT_ISOLATED' });
  }
}
