/** The seeds with which seeds.system.test.ts runs the workloads without a plot. The hunt runs new ones. */
export const fixedSeeds: Readonly<Record<string, ReadonlyArray<number>>> = {
  mix: [4, 12, 13, 19],
  small: [1, 3],
  lifecycle: [1, 3],
  changes: [1, 3],
  raw: [1, 2],
  ttl: [1, 3],
  watch: [3],
  backup: [11, 12],
  "rot-of-two": [1],
  swaps: [1],
  "narrow-links": [1],
  group: [1, 4],
  snapshots: [1797504794001],
  reads: [1],
  elections: [1],
  splits: [1],
  merges: [1],
  membership: [1]
}
