/** Exports only the seeded random number generator, for programs that need no simulated cluster. */
export { Rng } from "../world/Rng.ts"
