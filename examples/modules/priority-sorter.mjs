// modules.sorter: the role `prod` is served before all others. Among the rest, whoever holds the fewest CPUs is first.

/** @type {import('tepui').Sorter} */
export default {
  rank({ kind, name, weight, held }) {
    if (kind === 'role' && name === 'prod') return -1;
    return (held.get('cpus') ?? 0) / weight;
  },
};
