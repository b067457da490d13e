/** By Node's name, where images use another. */
const OCI_NAMES: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' };

/** As in Docker, such an image is still started, since the host may emulate its processor. */
export function architectureWarning(ofImage: string | undefined): string | undefined {
  const ofHost = OCI_NAMES[process.arch] ?? process.arch;
  if (ofImage === undefined || ofImage === ofHost) return undefined;
  return `its image is built for ${ofImage}, but the agent's host is ${ofHost}`;
}
