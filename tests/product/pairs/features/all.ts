/** Every feature. A new entry in one of these tables is paired with all others, on every way to open a database. */
import type { Features } from "../Feature.ts"
import { bytes } from "./bytes.ts"
import { changes } from "./changes.ts"
import { coordination } from "./coordination.ts"
import { copies } from "./copies.ts"
import { reads } from "./reads.ts"
import { references } from "./references.ts"
import { schemas } from "./schemas.ts"
import { sql } from "./sql.ts"
import { writes } from "./writes.ts"

export const features: Features = {
  ...copies,
  ...writes,
  ...reads,
  ...schemas,
  ...references,
  ...changes,
  ...coordination,
  ...bytes,
  ...sql
}
