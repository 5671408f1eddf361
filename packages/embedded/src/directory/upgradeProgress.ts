/**
 * The progress of an upgrade. The process that upgrades a shared directory also touches a file at each step, so that the
 * processes which wait for the directory do not give up. A file that a killed process has left does not change.
 */
import { existsSync, lstatSync } from "node:fs"
import { join } from "node:path"

export interface UpgradeProgress {
  readonly message: string
  readonly percent: number
  /** True at the start, at the end, and every few seconds in between. Only such a step is shown to the user. */
  readonly isDue: boolean
}

export const progressPath = (directory: string): string => join(directory, ".upgrading")

/** Returns the time of the last step, which is only good for a comparison with an earlier result. */
export const lastUpgradeStep = (directory: string): number | undefined =>
  existsSync(progressPath(directory))
    ? lstatSync(progressPath(directory), { throwIfNoEntry: false })?.mtimeMs
    : undefined
