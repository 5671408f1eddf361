/** Installs the previous release, which system tests run beside today's source, so that these tests need no network. */
import { checkoutOf, hasCommit, previousRelease } from "../tests/product/releases/checkout.ts"
import type { Report } from "./report.ts"

/** Returns a report if the install has failed. */
export const installReleases = async (): Promise<ReadonlyArray<Report>> => {
  const { commit, version } = previousRelease
  try {
    if (hasCommit(commit)) await checkoutOf(commit)
    return []
  } catch (error) {
    console.error(error)
    return [{ passed: 0, failed: 1, failures: [`the install of the release ${version}: ${error}`] }]
  }
}
