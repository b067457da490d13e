/** Whether a name that a user gave means this volume: its own name, or that of its instance, service or group. */
export function coversVolume(given: string, volumeName: string): boolean {
  const name = given.replaceAll(/^\/|\/$/g, '');
  return volumeName === name || volumeName.startsWith(`${name}/`) || volumeName.startsWith(`${name}:`);
}
