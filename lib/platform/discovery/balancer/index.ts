/** The load balancer, which runs in the CLI and needs nothing of a master. */
export { Balancer } from './balancer.js';
export { Certificates } from './certificates.js';
export { Announcer } from './challenges.js';
export { Confirmations } from './confirmations.js';
export { IPV6_COUNTERPARTS, withIpv6 } from './dual-stack.js';
export type { Forwarding } from './forwarding.js';
export { listenFault } from './listen-fault.js';
export { withGroupRoutes, labelWarnings } from './groups.js';
export { renderConfig } from './haproxy-config.js';
export type { Haproxy } from './haproxy.js';
export { Readiness } from './readiness.js';
export { planBalancer, type RouteOutcome, type BalancerPlan } from './plan.js';
export { newHaproxy, takeOver, type HaproxySettings } from './takeover.js';
export { ServerHosts } from './server-hosts.js';
export { FloatingAddress, type FloatingStatus } from './floating/floating-address.js';
export { Passwords } from './rules/passwords.js';
export { AccessLog } from './traffic/access-log.js';
export { BalancerTraffic } from './traffic/traffic.js';
