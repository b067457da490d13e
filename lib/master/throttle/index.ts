export { Throttle, type PrincipalLimits, type ThrottleSettings } from './throttle.js';
