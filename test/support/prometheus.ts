import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from './kafka/ports'
import { root } from './root'
import { findingOf } from './tools'
import { spawnWatched, temporaryDirectory } from './watchdog'

export const prometheusBin = findingOf('Prometheus').location

/**
 * Starts Prometheus with `ports` as its targets. It evaluates the example's alert rules every second.
 *
 * @param scrapeEvery is also the limit for a scrape. A target that stands still for two such intervals can restart the
 *   wait of a pending alert, so a test that waits for minutes needs more than a second on a busy machine.
 * @param edit changes the text of the rules, as to lower a limit
 */
export async function spawnPrometheus(ports: number[], scrapeEvery = '1s', edit = (rules: string) => rules) {
  const cwd = temporaryDirectory('prometheus')
  const targets = ports.map(port => `127.0.0.1:${port}`)
  const config = {
    global: { scrape_interval: scrapeEvery, scrape_timeout: scrapeEvery, evaluation_interval: '1s' },
    rule_files: ['alerts.yml'],
    scrape_configs: [{ job_name: 'consumers', static_configs: [{ targets }] }],
  }
  const rules = readFileSync(join(root, 'examples/monitoring/prometheus/alerts.yml'), 'utf8')
  writeFileSync(join(cwd, 'alerts.yml'), edit(rules))
  // Prometheus expects YAML, and JSON is valid YAML.
  writeFileSync(join(cwd, 'config.yml'), JSON.stringify(config))
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=config.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`]
  const prometheus = spawnWatched(`${prometheusBin}/prometheus`, flags, { cwd, stdio: 'ignore' })

  /** Runs an instant query at `time`, in Unix milliseconds, and returns its series. */
  async function series(query: string, time = Date.now()) {
    const parameters = new URLSearchParams({ query, time: String(time / 1000) })
    const response = await fetch(`http://${address}/api/v1/query?${parameters}`)
    if (!response.ok) throw new Error(await response.text())
    const results: { metric: Record<string, string>; value: [number, string] }[] = JSON.parse(await response.text())
      .data.result
    return results.map(({ metric, value }) => ({ labels: metric, value: Number(value[1]) }))
  }
  return { prometheus, series }
}
