// Removes the thrown values from jest's results. jest writes no JSON report at all if one of them is circular, as the
// error of `execFileSync` for a missing program is. The report still has each failure's message and stack.
'use strict'

/** @param {{ testResults: { testResults: { failureDetails: unknown[] }[] }[] }} results */
module.exports = results => {
  for (const file of results.testResults) for (const test of file.testResults) test.failureDetails = []
  return results
}
