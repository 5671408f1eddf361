/**
 * Divides the system tests among three lanes. At most two files with clusters run at a time, because the timers of
 * clusters need cores that are free. A third lane uses the time that they spend waiting. A lane that has finished its own
 * files takes files of the others, so the lanes end together wherever new tests are added.
 */
import type { Report } from "./report.ts"
import { isOffline, isPatient, patientRank } from "./tiers.ts"

/** The files of one `bun test`. Each start costs seconds for loading and compiling, but a long batch cannot be shared. */
const offlineBatchSize = 8
const patientBatchSize = 4

export interface Batch {
  readonly files: ReadonlyArray<string>
  readonly kind: "online" | "offline" | "patient"
  readonly isLowPriority: boolean
}

export interface Lanes {
  readonly files: ReadonlyArray<string>
  readonly hasOwnNetworks: boolean
  readonly run: (batch: Batch) => Promise<Report>
  /** Runs in the first lane after its files, because it needs the network too. */
  readonly afterOnline: () => Promise<ReadonlyArray<Report>>
}

export const runLanes = async ({ afterOnline, files, hasOwnNetworks, run }: Lanes): Promise<ReadonlyArray<Report>> => {
  const patient = files.filter(isPatient).sort((a, b) => patientRank(a) - patientRank(b))
  const offline = hasOwnNetworks ? files.filter(isOffline) : []
  const online = files.filter((file) => !patient.includes(file) && !offline.includes(file))
  const reports: Array<Report> = []

  const drain = async (kind: Batch["kind"], queue: Array<string>, size: number, isLowPriority = false) => {
    while (queue.length > 0) reports.push(await run({ files: queue.splice(0, size), kind, isLowPriority }))
  }
  const sharedFiles = async (): Promise<void> => {
    await drain("offline", offline, offlineBatchSize)
    await drain("patient", patient, patientBatchSize)
  }
  const firstLane = async (): Promise<void> => {
    await drain("online", online, online.length)
    reports.push(...(await afterOnline()))
    await sharedFiles()
  }
  await Promise.all([firstLane(), hasOwnNetworks && sharedFiles(), drain("patient", patient, patientBatchSize, true)])
  return reports
}
