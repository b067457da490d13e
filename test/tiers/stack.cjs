// `npm test -- stack`: nginx, an application and PostgreSQL in the cluster network of three hosts. Needs root on Debian 12.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('stack')], slow: 600_000 };
