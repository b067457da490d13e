// Takes ports in each way, prints them, and keeps them until it is killed. It listens on none of them.
import { freePorts, leaseOffset, leaseRange } from '../../../../chaos/cluster/ports.js';
import { lifelineFd, watchLifeline } from '../../../../lib/agent/control/settings/index.js';

watchLifeline(lifelineFd(process.env)!, () => process.exit());
const [ports, range, offset] = await Promise.all([freePorts(3), leaseRange(150), leaseOffset(3, 2)]);
console.log(JSON.stringify({ ports, range: range.start, offset: offset.start }));
setInterval(() => {}, 60_000);
