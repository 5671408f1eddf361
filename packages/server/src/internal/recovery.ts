/** What answers `ctl unsafe remove-failed-stores`, without sockets, for the simulator. */
export { regionJson, storeJson } from "../pd/http/regionJson.ts"
export { replicaJson } from "../store/status/replicaJson.ts"
export { recoveryBindings } from "../store/tikv/recoveryService.ts"
