/**
 * The number of a region's voters: `replicas`, rounded down to an odd number. An even number of voters needs a larger
 * quorum, but does not tolerate more failed stores. With two voters, the failure of either store would stop the region.
 *
 * | replicas | voters | learners | failed stores tolerated |
 * | --- | --- | --- | --- |
 * | 1 | 1 | 0 | 0 |
 * | 2 | 1 | 1 | 0 |
 * | 3 | 3 | 0 | 1 |
 * | 4 | 3 | 1 | 1 |
 * | 5 | 5 | 0 | 2 |
 */
export const votersAmong = (replicas: number): number => replicas - 1 + (replicas % 2)
