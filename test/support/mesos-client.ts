export * from '../../chaos/mesos/subscription.js';
