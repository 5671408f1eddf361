/** Random clients, admin requests and faults, all at once. These workloads find the most bugs. */
import type { Workload } from "../Workload.ts"
import { drawOptions, drawSmallOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

export const mix: Workload = {
  name: "mix",
  what: "4 to 8 seconds of clients, admin requests and all kinds of faults",
  options: drawOptions,
  play: (run) => {
    run.start()
    trouble(run)
  }
}

export const small: Workload = {
  name: "small",
  what: "three stores, two clients, 15 seconds with about one fault per second",
  options: drawSmallOptions,
  play: mix.play
}
