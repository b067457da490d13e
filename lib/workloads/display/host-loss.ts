interface HostLoss {
  readonly masters: readonly string[];
  readonly agents: readonly string[];
  readonly effects: readonly { readonly code: string }[];
  readonly omitted: number;
  readonly replaced: number;
}

/**
 * Returns the text that the CLI and the UI show with the forecast of a host's loss: the masters and agents on the host,
 * and notes on what would keep working.
 */
export function describeHostLoss(
  { masters, agents, effects, omitted, replaced }: HostLoss,
  partial: boolean,
): { readonly members: string; readonly notes: string } {
  const keepsQuorum = !effects.some(({ code }) => code === 'quorum');
  const notes = [
    omitted > 0 && `The list leaves out ${omitted} more.`,
    effects.length === 0 && 'No service would stop, and no volume would be lost.',
    keepsQuorum && masters.length > 0 && 'The masters would keep their quorum.',
    keepsQuorum && replaced > 0 && `${replaced} instance${replaced === 1 ? '' : 's'} would start elsewhere.`,
    partial && 'This covers only what you may read.',
  ];
  return {
    members: [...masters.map((id) => `master ${id}`), ...agents.map((name) => `agent ${name}`)].join(', '),
    notes: notes.filter(Boolean).join(' '),
  };
}
