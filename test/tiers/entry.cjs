// `npm test -- entry`: the floating address, gRPC routes, the PROXY protocol and firewall rules. Needs root on Debian 12.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('entry')], slow: 600_000 };
