// `npm test -- marathon`: public Marathon definitions through a master's /v2. It needs TEPUI_MARATHON_SAMPLES.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('foreign/marathon')] };
