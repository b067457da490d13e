/** The entry point of the forecast for the parser thread. */
export { FORECAST_HOST_LOSS } from './forecast.js';
