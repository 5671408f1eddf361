/** The part of PD's HTTP API that people, pd-ctl, dashboards and tests use, in PD's formats. */

import type { Route } from "../../port/Routes.ts"
import { balancerRoutes } from "./balancerRoutes.ts"
import { clusterRoutes } from "./clusterRoutes.ts"
import { configRoutes } from "./configRoutes.ts"
import { keyspaceRoutes } from "./keyspaceRoutes.ts"
import { labelRoutes } from "./labelRoutes.ts"
import { type MonitoringOptions, monitoringRoutes } from "./monitoringRoutes.ts"
import { operatorRoutes } from "./operatorRoutes.ts"
import { regionRoutes } from "./regionRoutes.ts"
import { storeRoutes } from "./storeRoutes.ts"
import { timestampRoutes } from "./timestampRoutes.ts"

export const pdRoutes = (options: MonitoringOptions): ReadonlyArray<Route> => [
  ...labelRoutes(options.scheduler),
  ...clusterRoutes(options.scheduler),
  ...storeRoutes(options.scheduler),
  ...regionRoutes(options.scheduler),
  ...operatorRoutes(options.scheduler),
  ...balancerRoutes(options.scheduler),
  ...configRoutes(options.scheduler),
  ...timestampRoutes(options.scheduler),
  ...keyspaceRoutes(options.scheduler),
  ...monitoringRoutes(options)
]
