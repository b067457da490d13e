// `npm test -- entry`: the floating address, IPv6, gRPC routes, proxies in front and firewall rules. Needs root on Debian 12.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('entry')], slow: 600_000 };
