/** The workload `mix`, with links of limited bandwidth as its most frequent fault. */
import type { Workload } from "../Workload.ts"
import { mix } from "./mix.ts"

export const narrowLinks: Workload = {
  name: "narrow-links",
  what: "clients, admin requests and faults, while links between stores have little bandwidth",
  options: (seed) => {
    const options = mix.options(seed)
    const others = options.faults.reduce((sum, [, weight]) => sum + weight, 0)
    return { ...options, faults: [...options.faults, ["narrowLink", Math.max(1, others)]] }
  },
  play: mix.play
}
