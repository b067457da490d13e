// `npm test -- compose`: our reading of Compose files against that of Docker Compose, which it installs from conda-forge.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('foreign/compose')] };
