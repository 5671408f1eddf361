/** All applications. */
import type { Application } from "./Application.ts"
import { busyGroups } from "./busyGroups.ts"
import { indexes } from "./collections/indexes.ts"
import { migrations } from "./collections/migrations.ts"
import { rows } from "./collections/rows.ts"
import { counters } from "./counters.ts"
import { hotRows } from "./hotRows.ts"
import { jobGroups } from "./jobGroups.ts"
import { jobOrder } from "./jobOrder.ts"
import { live } from "./live.ts"
import { locks } from "./locks.ts"
import { queues } from "./queues/index.ts"
import { references } from "./references.ts"
import { schedules } from "./schedules.ts"
import { tenants } from "./tenants.ts"

const plainApplications: ReadonlyArray<Application> = [
  rows,
  indexes,
  migrations,
  live,
  queues,
  tenants,
  jobGroups,
  busyGroups,
  schedules,
  locks,
  counters,
  hotRows,
  references,
  jobOrder
]

const late = (application: Application): Application => ({
  ...application,
  name: `late/${application.name}`,
  what: `the application ${application.name}, with requests that arrive late or twice`,
  hasLateRequests: true
})

export const applications: ReadonlyArray<Application> = [...plainApplications, ...plainApplications.map(late)]
