import { z } from "zod"
import { collection } from "../../../reefkv/src/index.ts"

export const events = collection("events", {
  key: [String, Number],
  value: z.looseObject({ tenant: z.string(), id: z.int() })
})
