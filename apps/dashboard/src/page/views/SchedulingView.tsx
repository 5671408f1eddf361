/** What the scheduler is changing, and why it leaves the rest alone. */
import type { OperatorRow } from "@reefkv/server"
import { duration } from "../parts/format.ts"
import { Omitted } from "../parts/Omitted.tsx"
import { Term } from "../parts/Term.tsx"
import { balancerText } from "../parts/words.ts"
import { regionLink } from "../state/route.ts"
import { storiesOf } from "../state/stories.ts"
import { useCluster } from "../state/useLive.ts"
import { StoryLine } from "./Stories.tsx"

const DONE_MAX = 30

const Operator = ({ operator, nowMs }: { readonly operator: OperatorRow; readonly nowMs: number }) => (
  <li>
    <p>
      <b>{operator.name}</b> of <a href={regionLink(operator.regionId)}>region {operator.regionId}</a>, running for{" "}
      {duration(Math.max(0, nowMs - operator.startedMs))}
    </p>
    <ol className="track">
      {operator.steps.map((step, i) => (
        <li key={step} className={i < operator.step ? "done" : i === operator.step ? "next" : "ahead"}>
          {step}
        </li>
      ))}
    </ol>
  </li>
)

export const SchedulingView = () => {
  const { operators, schedulers, events, nowMs } = useCluster()
  const done = storiesOf(events).filter((story) => story.kind === "operator" && story.outcome !== "running")
  return (
    <div className="columns">
      <section aria-labelledby="running">
        <h2 id="running">Running operators</h2>
        {operators.length === 0 && (
          <p className="empty">
            No <Term name="operator" /> is running.
          </p>
        )}
        <ul className="operators">
          {operators.map((operator) => (
            <Operator key={operator.id} operator={operator} nowMs={nowMs} />
          ))}
        </ul>
        <h2 className="next">Finished operators</h2>
        {done.length === 0 && <p className="empty">None yet.</p>}
        <ol className="stories">
          {done.slice(0, DONE_MAX).map((story) => (
            <StoryLine key={story.key} story={story} />
          ))}
        </ol>
        <Omitted shown={DONE_MAX} of={done.length} />
      </section>
      <section aria-labelledby="schedulers">
        <h2 id="schedulers">Balancers, and why they are idle</h2>
        <dl className="facts reasons">
          {schedulers.map((scheduler) => (
            <div key={scheduler.name}>
              <dt>{scheduler.name}</dt>
              <dd>{balancerText(scheduler)}</dd>
            </div>
          ))}
        </dl>
      </section>
    </div>
  )
}
