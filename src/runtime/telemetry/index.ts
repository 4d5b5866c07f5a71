/**
 * Reports the work of stores to OpenTelemetry, as metrics and traces.
 *
 * @packageDocumentation
 */
export { type TelemetryOptions, telemetry } from './telemetry'
