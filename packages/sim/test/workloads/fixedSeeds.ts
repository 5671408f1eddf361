/** The seeds with which seeds.system.test.ts runs the workloads without a plot. The hunt runs new ones. */
export const fixedSeeds: Readonly<Record<string, ReadonlyArray<number>>> = {
  mix: [12, 13],
  small: [1],
  lifecycle: [1],
  changes: [1],
  raw: [1],
  ttl: [1],
  watch: [3],
  "feed-history": [1, 2, 3],
  backup: [11],
  "rot-of-two": [1],
  swaps: [1],
  "narrow-links": [1],
  group: [1],
  snapshots: [1797504794001],
  reads: [1],
  elections: [1],
  splits: [1],
  merges: [1],
  membership: [1]
}
