// modules.estimator: half of the CPUs that ordinary tasks hold are offered again as revocable.

/** @type {import('tepui').Estimator} */
export default {
  estimate({ containers }) {
    const held = containers.reduce((sum, { allocated }) => sum + (allocated.cpus ?? 0), 0);
    return { cpus: held / 2 };
  },
};
