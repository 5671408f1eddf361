/** A tree whose schema checks its rows, for `--definition`. */
import { z } from "zod"
import { collection } from "../../../reefkv/src/index.ts"

export const staff = collection("staff", {
  key: [Number],
  value: z.object({ boss: z.int().optional() }),
  index: ["boss"],
  references: [{ on: "boss", to: "self" }]
})
