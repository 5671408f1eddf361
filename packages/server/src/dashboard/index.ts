export * from "../contract/dashboard.ts"
export type { DashboardOptions } from "./Dashboard.ts"
export type { DashboardFile, DashboardFiles } from "./DashboardFiles.ts"
export type { ConnectedKeys, ConnectKeys, KeyClient } from "./KeyAccess.ts"
