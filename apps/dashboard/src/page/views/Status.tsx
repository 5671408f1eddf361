/** The first line of the page: what is wrong and what to do, or that all is well. */
import type { BackupRow, Problem, QueueRow } from "@reefkv/server"
import { useMemo } from "react"
import { needsLook } from "../collections/QueueSummary.tsx"
import { listLink } from "../collections/route.ts"
import { counted, duration, sentence, traffic } from "../parts/format.ts"
import { TextWithCode } from "../parts/TextWithCode.tsx"
import { keepsText } from "../parts/words.ts"
import { membersOf } from "../state/cluster.ts"
import { regionLink, storeLink } from "../state/route.ts"
import { type Loaded, useCluster } from "../state/useLive.ts"

const LINKS_MAX = 6
/** More would push the map off the screen. */
const PROBLEMS_FIRST = 3

/** The scheduler's order can change with each heartbeat, and a link must not move while someone aims at it. */
const linkedIds = (ids: ReadonlyArray<number>): ReadonlyArray<number> =>
  ids.toSorted((a, b) => a - b).slice(0, LINKS_MAX)

const ProblemLine = ({ problem }: { readonly problem: Problem }) => (
  <li className={problem.severity}>
    <strong>{sentence(problem.text)}.</strong>{" "}
    <span>
      <TextWithCode text={problem.advice} />
    </span>{" "}
    <span className="links">
      {linkedIds(problem.storeIds).map((id) => (
        <a key={`s${id}`} href={storeLink(id)}>
          store {id}
        </a>
      ))}
      {linkedIds(problem.regionIds).map((id) => (
        <a key={`r${id}`} href={regionLink(id)}>
          region {id}
        </a>
      ))}
      {Math.max(problem.storeIds.length, problem.regionIds.length) > LINKS_MAX && "and more"}
    </span>
  </li>
)

/** With milliseconds, so that `ctl restore --at` accepts both ends. */
const timeText = (ms: number): string => new Date(ms).toISOString()

const BackupLine = ({ backup: { lagMs, restorable, to } }: { readonly backup: BackupRow }) => (
  <p className="backup">
    The backup to {to} is {duration(lagMs)} behind.{" "}
    {restorable.length === 0
      ? "Nothing can be restored yet."
      : `It can restore ${restorable.map(({ fromMs, untilMs }) => `${timeText(fromMs)} to ${timeText(untilMs)}`).join(", and ")}.`}
  </p>
)

type Queues = Loaded<ReadonlyArray<QueueRow>>

const noQueues: Queues = { value: [], error: "" }

/** For a cluster without problems. All is well only when the queues are known to be well too. */
const headlineOf = ({ error, value }: Queues): string => {
  if (value?.some(needsLook)) return "The cluster works, but look at its queues"
  if (error !== "") return "The cluster works, but its queues cannot be read"
  return value === undefined ? "The cluster works" : "All is well"
}

export const Status = ({ lost, queues = noQueues }: { readonly lost: boolean; readonly queues?: Queues }) => {
  const troubled = queues.value?.filter(needsLook) ?? []
  const { problems, regions, stores, replicas, replication, nowMs, members = [], backups = [] } = useCluster()
  const sum = (of: "readKeysRate" | "writeKeysRate"): number => regions.reduce((total, region) => total + region[of], 0)
  // Only another problem is spoken, not each second of its age.
  const first = lost ? "The scheduler does not answer" : (problems[0]?.text ?? headlineOf(queues))
  const kind = first.replace(/\d+/g, "")
  // biome-ignore lint/correctness/useExhaustiveDependencies: see above.
  const spoken = useMemo(() => first, [kind])
  return (
    <section className="status" aria-label="State of the cluster">
      <p className="hidden" role="status">
        {spoken}
      </p>
      <ul>
        {lost && (
          <li className="critical">
            <strong>The scheduler does not answer.</strong>{" "}
            <span>
              This page shows the state at {new Date(nowMs).toLocaleTimeString("en-GB")}.{" "}
              {members.length > 1
                ? `Each scheduler serves this page: ${members.map(({ address }) => address).join(", ")}.`
                : "Check that the scheduler is running. This page reconnects automatically."}
            </span>
          </li>
        )}
        {problems.slice(0, PROBLEMS_FIRST).map((problem) => (
          <ProblemLine key={problem.text} problem={problem} />
        ))}
        {problems.length === 0 && !lost && (
          <li className={troubled.length > 0 || queues.error !== "" ? "warning" : "well"}>
            <strong>{first}.</strong>{" "}
            {troubled.length > 0 && (
              <>
                <span className="links">
                  {troubled.slice(0, LINKS_MAX).map(({ name }) => (
                    <a key={name} href={listLink(name)}>
                      queue <bdi>{name}</bdi>
                    </a>
                  ))}
                  {troubled.length > LINKS_MAX && "and more"}
                </span>{" "}
              </>
            )}
            <span>
              {keepsText(membersOf(stores).length, regions.length, replicas)}{" "}
              {traffic(sum("readKeysRate"), sum("writeKeysRate"))}
              {members.length > 1 &&
                ` ${members.find(({ role }) => role === "leader")?.name} is the leader of the ${members.length} schedulers.`}
            </span>
          </li>
        )}
      </ul>
      {problems.length > PROBLEMS_FIRST && (
        <details>
          <summary>{counted(problems.length - PROBLEMS_FIRST, "more problem")}</summary>
          <ul>
            {problems.slice(PROBLEMS_FIRST).map((problem) => (
              <ProblemLine key={problem.text} problem={problem} />
            ))}
          </ul>
        </details>
      )}
      {replication && (
        <p className="replication">
          <progress aria-label="Complete regions" value={replication.completeRegions} max={replication.regions} />{" "}
          {replication.text}
        </p>
      )}
      {backups.map((backup) => (
        <BackupLine key={backup.to} backup={backup} />
      ))}
    </section>
  )
}
