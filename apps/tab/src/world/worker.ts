/** The worker in which the cluster lives, so that the page stays quick. */
import "./newBuiltIns.ts"
import "./nodeBuffer.ts"
import { messageOf } from "@reefkv/wire"
import { commandOfAction } from "./commandOfAction.ts"
import { Pace } from "./Pace.ts"
import type { FromWorker, ToWorker } from "./protocol.ts"
import { regionDetail } from "./regionDetail.ts"
import { watchRun } from "./watchRun.ts"

const send = (message: FromWorker): void => postMessage(message)
let pace: Pace | undefined
let of = 0

const tellPace = (): void => {
  if (pace === undefined) return
  const { lab, playing, speed } = pace
  const { deeds, hash, nowMs, violation } = lab
  send({ type: "pace", of, atMs: nowMs, playing, speed, deeds, hash, violation })
}

const receive = (message: ToWorker): void => {
  switch (message.type) {
    case "begin":
      pace?.close()
      of = message.id
      pace = new Pace(message.recipe, message.untilMs, {
        onFrames: (frames) => send({ type: "frames", of, frames }),
        onChange: tellPace
      })
      tellPace()
      break
    case "watch":
      of = message.id
      try {
        const result = watchRun(message.run, (frame) => send({ type: "frames", of, frames: [frame] }))
        send({ type: "ran", result })
      } catch (error) {
        send({ type: "failed", of, error: messageOf(error) })
      }
      break
    case "play":
      pace?.play(message.speed, message.until)
      break
    case "pause":
      pace?.pause()
      break
    case "speed":
      pace?.setSpeed(message.speed)
      break
    case "do":
      pace?.do(message.command)
      break
    case "act":
      pace?.do(commandOfAction(message.action))
      break
    case "region": {
      const detail = pace === undefined ? undefined : regionDetail(pace.lab, message.regionId)
      send({ type: "region", ask: message.ask, detail })
    }
  }
}

addEventListener("message", ({ data }: MessageEvent<ToWorker>) => receive(data))
