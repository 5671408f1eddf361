export { problemsWithRisks } from "../monitoring/memberRows.ts"
export { ClientGate } from "../pd/ClientGate.ts"
