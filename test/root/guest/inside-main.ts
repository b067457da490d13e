// Runs the tests of limits in the guest. Node's own test runner keeps the guest's image small.
import { after, before, describe, it } from 'node:test';

Object.assign(globalThis, { after, before, describe, it });
await import('../limits.test.js');
await import('../usage.test.js');
