import { useShown } from "../state/usePlayer.ts"
import { seconds } from "./time.ts"

const linesShown = 60

/** What `bun run sim` prints about a failure. */
export const RunTrace = () => {
  const { ran } = useShown()
  if (ran?.failure === undefined) return null
  return (
    <details className="trace" open>
      <summary>The end of the run's trace, and the state of all stores</summary>
      <pre>{[...ran.trace.slice(-linesShown), "", ran.dump].join("\n")}</pre>
    </details>
  )
}

/** The command line's words for the same seed. */
export const RunReport = () => {
  const { ran, run } = useShown()
  if (run === undefined) return null
  const flags = run.workload === "mix" ? "" : ` --workload ${run.workload}`
  return (
    <section className="report" aria-label="The run">
      <h2>
        <code>
          bun run sim --seed {run.seed}
          {flags}
        </code>
      </h2>
      {ran === undefined ? (
        <p>The simulation is still running. You can already inspect the part that has finished.</p>
      ) : (
        <>
          <p className={ran.failure === undefined ? "" : "refusal"}>
            {ran.failure === undefined ? "Passed" : `Failed: ${ran.failure}`}
          </p>
          <p>
            {seconds(ran.virtualMs)} of virtual time, simulated in {(ran.tookMs / 1_000).toFixed(1)} s
          </p>
          <p>
            hash <code className="hash">{ran.hash}</code>
          </p>
          <p>
            <a href="?">Start a cluster of your own</a>
          </p>
        </>
      )}
    </section>
  )
}
