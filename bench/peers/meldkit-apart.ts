/** Meldkit's map as between processes: decoded replicas that know only each other's versions. */
export { mapApart as map } from './meldkit-lww-map'
