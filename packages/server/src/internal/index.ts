export { problemsWithRisks } from "../monitoring/memberRows.ts"
export { serveProbes } from "../monitoring/serveProbes.ts"
export { ClientGate } from "../pd/ClientGate.ts"
export { makeNodeStops, stopNoteMs } from "../store/NodeStops.ts"
