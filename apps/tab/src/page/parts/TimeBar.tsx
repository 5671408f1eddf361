/** Virtual time: play, pause, one step, another speed, and back to any moment. */
import { usePlayer, useShown } from "../state/usePlayer.ts"
import { seconds } from "./time.ts"

const speeds: ReadonlyArray<number> = [0.02, 0.1, 1, 10]
const stepMs = 10
const eventMaxMs = 20_000
/** What a person waits for when nothing seems to happen. */
const nextEvents = [
  "LeaderElected",
  "LeaderLost",
  "SplitAsked",
  "SplitApplied",
  "MergePrepared",
  "MergeCommitted",
  "OperatorStarted",
  "StoreLivenessChanged",
  "PeerDamaged",
  "TransactionStep"
]

const speedName = (speed: number): string =>
  speed < 1 ? `1/${Math.round(1 / speed)} speed` : speed === 1 ? "real time" : `${speed}× speed`

/** A moment that is over can be left in two directions. */
const PastButtons = () => {
  const player = usePlayer()
  return (
    <>
      <button
        type="button"
        className="main"
        title="Replays the run from its seed up to this moment, and continues from there"
        onClick={() => player.play()}
      >
        Continue from here
      </button>
      <button type="button" onClick={() => player.look(undefined)}>
        Back to the end
      </button>
    </>
  )
}

const PlayButtons = ({ isOwn }: { readonly isOwn: boolean }) => {
  const player = usePlayer()
  const { isPlaying, speed, violation } = useShown()
  const isOver = violation !== undefined
  return (
    <>
      <button
        type="button"
        className="main"
        disabled={isOver}
        onClick={() => (isPlaying ? player.pause() : player.play())}
      >
        {isPlaying ? "Pause" : "Play"}
      </button>
      {isOwn && (
        <>
          <button
            type="button"
            className="step"
            disabled={isPlaying || isOver}
            title={`${stepMs} milliseconds`}
            onClick={() => player.play(speed, { forMs: stepMs })}
          >
            Step
          </button>
          <button
            type="button"
            disabled={isPlaying || isOver}
            title="Runs until the next event, such as an election, a split, a merge, a transaction or a store failure"
            onClick={() => player.play(Math.max(1, speed), { events: nextEvents, forMs: eventMaxMs })}
          >
            Next event
          </button>
        </>
      )}
    </>
  )
}

export const TimeBar = () => {
  const player = usePlayer()
  const { endMs, hash, isPast, isPlaying, marks, moment, repeatsToMs, run, speed } = useShown()
  const atMs = moment?.atMs ?? 0
  const share = (ms: number): string => `${(ms / Math.max(1, endMs)) * 100}%`
  const isOwn = run === undefined
  return (
    <section className="time-bar" aria-label="Time">
      <div className="buttons">
        {isPast && isOwn && !isPlaying ? (
          <PastButtons />
        ) : (
          <>
            <PlayButtons isOwn={isOwn} />
            <select aria-label="Speed" value={speed} onChange={(event) => player.setSpeed(Number(event.target.value))}>
              {/* Tours have speeds of their own. */}
              {[...new Set([...speeds, speed])].map((one) => (
                <option key={one} value={one}>
                  {speedName(one)}
                </option>
              ))}
            </select>
          </>
        )}
      </div>
      <div className="line">
        <div className="marks" aria-hidden="true">
          {marks.map((mark) => (
            <i key={`${mark.kind} ${mark.atMs}`} className={mark.kind} style={{ left: share(mark.atMs) }} />
          ))}
        </div>
        <input
          type="range"
          aria-label="Moment"
          aria-valuetext={seconds(atMs)}
          min={0}
          max={Math.max(1, Math.ceil(endMs))}
          step={1}
          value={Math.ceil(atMs)}
          onChange={(event) => player.look(Number(event.target.value))}
        />
      </div>
      <output title={`hash ${hash}`} data-hash={hash}>
        {repeatsToMs === undefined ? seconds(atMs) : `replaying ${seconds(repeatsToMs)}`}
        {isPast && <small> of {seconds(endMs)}</small>}
      </output>
    </section>
  )
}
