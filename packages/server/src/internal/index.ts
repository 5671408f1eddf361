export { problemsWithRisks } from "../monitoring/memberRows.ts"
export { serveProbes } from "../monitoring/serveProbes.ts"
export { ClientGate } from "../pd/ClientGate.ts"
export { FlushesRawKeys } from "../pd/http/backupRoutes.ts"
