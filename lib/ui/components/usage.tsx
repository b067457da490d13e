import { megabytes, number } from '../data/format.js';
import type { api } from '../data/http.js';
import { useUsage } from '../data/usage.js';
import { Figure } from './figure.js';
import { Problem } from './page.js';

interface UsageProps {
  readonly agentIds: readonly string[];
  readonly wanted: Parameters<typeof useUsage>[1];
  /** What the use is compared with, and a word for that. */
  readonly limit: Pick<api.Amounts, 'cpus' | 'mem_mb'>;
  readonly limitName: string;
}

/** Measured use, as opposed to what is allocated. */
export function Usage({ agentIds, wanted, limit, limitName }: UsageProps) {
  const { data, error } = useUsage(agentIds, wanted);
  if (data === null && error !== null) return <Problem error={error} />;
  const cpus = (data ?? []).flatMap(({ timeMs, cpus }) => (cpus === null ? [] : [[timeMs, cpus] as const]));
  const memory = (data ?? []).map(({ timeMs, memMb }) => [timeMs, memMb] as const);
  return (
    <div class="columns">
      <Figure
        label="CPUs in use"
        detail={`of ${number(limit.cpus)} ${limitName}`}
        points={cpus}
        format={number}
        top={limit.cpus}
      />
      <Figure
        label="Memory in use"
        detail={`of ${megabytes(limit.mem_mb)} ${limitName}`}
        points={memory}
        format={megabytes}
        top={limit.mem_mb}
      />
    </div>
  );
}
