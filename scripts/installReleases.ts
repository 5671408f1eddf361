/** Installs the releases that system tests run beside today's source, so that these tests need no network. */
import { checkoutOf, hasCommit } from "../packages/reefkv/test/releases/checkout.ts"
import { commits } from "./released/releases.ts"
import type { Report } from "./report.ts"

/** These precede the releases of `test:released`. */
const earlyCommits: ReadonlyArray<string> = ["646aee5a", "4f46eaab"]

/** Returns a report for each install that has failed. */
export const installReleases = async (): Promise<ReadonlyArray<Report>> => {
  const reports: Array<Report> = []
  for (const commit of [...earlyCommits, ...commits.values()].filter(hasCommit)) {
    await checkoutOf(commit).catch((error: unknown) => {
      console.error(error)
      reports.push({ passed: 0, failed: 1, failures: [`the install of the release ${commit}: ${error}`] })
    })
  }
  return reports
}
