/**
 * For this process's children. Nomad's agents get no such variables, so its tasks would be spared what ours pay:
 * with NODE_EXTRA_CA_CERTS, every Node 20 process parses certificates before it runs its script.
 */
export function dropNodeVariables(): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('NODE_')) delete process.env[name];
}
