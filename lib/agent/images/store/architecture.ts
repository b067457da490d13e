/** Maps Node's names of architectures to OCI's, where they differ. */
const OCI_NAMES: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' };

/** Returns a warning if the image is for another processor architecture. It still starts, since the host may emulate that. */
export function architectureWarning(ofImage: string | undefined): string | undefined {
  const ofHost = OCI_NAMES[process.arch] ?? process.arch;
  if (ofImage === undefined || ofImage === ofHost) return undefined;
  return `its image is built for ${ofImage}, but the agent's host is ${ofHost}`;
}
