import type { MessageState } from "@reefkv/server"

/** `time` names the time that matters in the state. */
export const messageStates: Readonly<Record<MessageState, { title: string; time: string; meaning: string }>> = {
  waiting: { title: "Waiting", time: "Due since", meaning: "These messages are due, and no consumer has taken them." },
  delayed: {
    title: "Delayed",
    time: "Due",
    meaning: "These messages were sent for a later time, or wait for their next attempt."
  },
  running: {
    title: "Running",
    time: "Lease ends",
    meaning:
      "A consumer has taken these messages. If the consumer stops, the messages are due again when their lease ends."
  },
  dead: {
    title: "Dead letters",
    time: "Failed",
    meaning: "All attempts at these messages have failed. The messages stay until they are resent or discarded."
  }
}
