/**
 * Tests of applications on Node: a rooms server, its clients, a network and a clock in one process.
 *
 * @packageDocumentation
 */

export type { TestClientOptions, TestRooms } from './test-rooms'
export { testRooms } from './test-rooms'
export type { Bandwidth } from './throttle'
