/** The examples of the previous release that fail on purpose. Each must fail. Empty the list when `previousRelease` changes. */

export interface Broken {
  /** A name in suites.ts. */
  readonly suite: string
  /** As the failure prints it, such as `readme.system.test.ts: jobs.md, example 2`. */
  readonly test: string
  /** A part of the changelog's "- Breaking:" line that gives the upgrade step. */
  readonly change: string
}

export const broken: ReadonlyArray<Broken> = [
  {
    suite: "conduit",
    test: "conduit.system.test.ts: conduit: lists filter and page, and the feed has the followed authors",
    change: "`find` refuses an undefined list in `anyOf`"
  },
  {
    suite: "continuous backup",
    test: "guideCluster.system.test.ts: three nodes",
    change: "that has not recorded its close"
  }
]
