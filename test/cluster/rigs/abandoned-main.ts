// Starts a dev cluster and a program with a child, prints their pids, and stops none of them.
import { DevCluster } from '../../support/dev-cluster.js';
import { Program } from '../../support/program.js';

const program = new Program('sh', ['-c', 'sleep 600 & echo $!; wait']);
const cluster = await DevCluster.start({ masters: 1, dir: process.argv[2]! });
console.log([program.pid, await program.next(''), cluster.process.pid, cluster.pid('m1')].join());
