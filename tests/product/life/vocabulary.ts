/** What the plan, the model and the application agree on. */
export const cities = ["Oslo", "Lima", "Pune"]
export const countries = ["NO", "PE"]
export const tags = ["red", "blue", "green"]
export const queues = ["mails", "faxes", "reminders", "imports"]

/** Each space has its own members, addresses and counters. Callers in different spaces can run at once, and have certain results. */
export const spaces = [0, 1, 2, 3, 4, 5, 6, 7, 8]

const first = ["name", "email", "city", "stamp"]
const later = [...first, "plan", "address", "tags"]

/** The fields of the value that this version of the application knows. */
export const viewOf = (version: number, value: object) =>
  Object.fromEntries(Object.entries(value).filter(([field]) => (version === 1 ? first : later).includes(field)))
