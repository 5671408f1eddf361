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
    suite: "continuous backup",
    test: "guideCluster.system.test.ts: three nodes",
    change: "a node whose stop leaves a quorum only hands the backup over"
  },
  {
    suite: "operate",
    test: "guides.system.test.ts: docs/guide/operate.md works as written",
    change: "refuse to run without certificates and a CA"
  },
  {
    suite: "programs",
    test: "readme.system.test.ts: adapters.md, example 2",
    change: "`reefkv/unstorage` needs the option"
  },
  {
    suite: "programs",
    test: "readme.system.test.ts: effect.md, example 1",
    change: "in Effect, use `Schema.toType`"
  },
  {
    suite: "README commands",
    test: "readmeCommands.system.test.ts: the tested commands are those of the README",
    change: "the repository pins Bun 1.5.0"
  },
  {
    suite: "README commands",
    test: 'readmeCommands.system.test.ts: bun start; bun run ctl status; bun run ctl get city/NZ/Gore/093560; bun run ctl sql "select city, country from demo_cities join demo_countries using (code) limit 5"',
    change: "the playground loads a newer list of cities"
  }
]
