const { afterEach, beforeEach, expect, jest: timers, test } = require("@jest/globals")

const [reefkv, sql, testing] = [require("reefkv"), require("reefkv/sql"), require("reefkv/testing")]
require("./runners.cjs")({ reefkv, sql, testing, timers, test, expect, beforeEach, afterEach })
