import type { KeyReply, KeyRequest } from "@reefkv/server/dashboard"
import { useMemo } from "react"
import { counted, duration } from "../parts/format.ts"
import { StepList } from "../parts/Steps.tsx"
import { StoreName } from "../parts/StoreName.tsx"
import { regionLink } from "../state/route.ts"
import { storiesOf } from "../state/stories.ts"
import { useCluster } from "../state/useLive.ts"

export const Answer = ({ request, reply }: { readonly request: KeyRequest; readonly reply: KeyReply }) => {
  const { stores } = useCluster()
  const reads = request.op === "get" || request.op === "scan"
  return (
    <>
      <h2>{reads ? (reply.pairs.length === 0 ? "No such key" : counted(reply.pairs.length, "key")) : "Done"}</h2>
      {reply.pairs.length > 0 && (
        <dl className="pairs">
          {reply.pairs.map((pair) => (
            <div key={pair.key}>
              <dt>{pair.key}</dt>
              <dd>{pair.value}</dd>
            </div>
          ))}
        </dl>
      )}
      <h3>
        Served by <a href={regionLink(reply.regionId)}>region {reply.regionId}</a> on{" "}
        <StoreName stores={stores} id={reply.storeId} />
      </h3>
      <ol className="steps">
        {reply.steps.map((step) => (
          <li key={step.text} className="done">
            {step.text} <span className="time">{duration(step.elapsedMs)}</span>
          </li>
        ))}
      </ol>
      {reply.startTs !== undefined && <TransactionSteps startTs={reply.startTs} />}
    </>
  )
}

/** What the stores did for it, as soon as their events are here. */
const TransactionSteps = ({ startTs }: { readonly startTs: string }) => {
  const { events } = useCluster()
  const story = useMemo(
    () => storiesOf(events.filter((event) => event.transaction?.startTs === startTs))[0],
    [events, startTs]
  )
  if (story === undefined) return null
  return (
    <>
      <h3>Steps of the transaction</h3>
      <StepList steps={story.steps} running={story.outcome === "running"} />
    </>
  )
}
