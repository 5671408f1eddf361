/** Imports the description of plans on demand, because most programs never call `explain`. */
import { onDemand } from "../../calls/onDemand.ts"

export const explainPlanModule = onDemand(() => import("./explainPlan.ts"))
