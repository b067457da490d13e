// `npm test -- stack`: the cluster network on three hosts: a stack with PostgreSQL, Compose projects, access rules and faults. Needs root on Debian 12.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('stack')], slow: 600_000 };
